// A shared worker: the one stream of events of all tabs of a browser. Six streams would block every
// other request to the server. In a browser without shared workers each tab has one of its own.

/** @typedef {MessagePort | DedicatedWorkerGlobalScope} Tab */

/** The pages that are seen, by tab. @type {Map<Tab, string>} */
const pages = new Map();
/** @type {EventSource | undefined} */
let stream;
let watched = "", retry = 0;

/** Opens the stream for the pages that are seen now, and closes it when there are none. */
function listen() {
	clearTimeout(retry);
	stream?.close();
	if (!watched) return;
	stream = new EventSource("/events?" + watched);
	stream.onerror = () => {
		for (const tab of pages.keys()) tab.postMessage(null);
		// The browser gives up after an answer such as 503, of a proxy or of a scheduler that starts.
		if (stream?.readyState !== EventSource.CLOSED) return;
		retry = setTimeout(listen, 2000);
		void checkToken();
	};
	stream.onmessage = event => {
		for (const [tab, page] of pages) if (page === event.data) tab.postMessage(page);
	};
}

/** Tells the tabs if their token has become invalid. A stream does not reveal the status of its answer. */
async function checkToken() {
	const answer = await fetch("/events").catch(() => undefined); // without pages, it does not stream
	if (answer?.status !== 401) return;
	for (const tab of pages.keys()) tab.postMessage(answer.status);
}

/**
 * Notes which page a tab shows.
 * @param {Tab} tab
 * @param {string | null} page null: it is hidden
 */
function show(tab, page) {
	if (page === pages.get(tab)) return;
	if (page) pages.set(tab, page);
	else pages.delete(tab);
	const query = [...new Set(pages.values())].sort().map(one => "page=" + encodeURIComponent(one)).join("&");
	if (query !== watched) {
		watched = query;
		listen();
	} else if (page) {
		tab.postMessage(page); // another tab shows it too, and has had the events so far
	}
}

if ("onconnect" in self) {
	self.addEventListener("connect", event => {
		const [tab] = /** @type {MessageEvent} */ (event).ports;
		tab.onmessage = ({data}) => show(tab, data);
	});
} else {
	const tab = /** @type {DedicatedWorkerGlobalScope} */ (/** @type {unknown} */ (self));
	tab.onmessage = ({data}) => show(tab, data);
}
