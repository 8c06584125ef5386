// A shared worker: the one stream of events of all tabs of a browser. Six streams would block every
// other request to the server.

/** The pages that are seen, by tab. @type {Map<MessagePort, string>} */
const pages = new Map();
/** @type {EventSource | undefined} */
let stream;
let watched = "";

/** Opens the stream for the pages that are seen now, and closes it when there are none. */
function listen() {
	const query = [...new Set(pages.values())].sort().map(page => "page=" + encodeURIComponent(page)).join("&");
	if (query === watched) return;
	watched = query;
	stream?.close();
	stream = undefined;
	if (!query) return;
	stream = new EventSource("/events?" + query);
	stream.onerror = () => {
		for (const tab of pages.keys()) tab.postMessage(null);
	};
	stream.onmessage = event => {
		for (const [tab, page] of pages) if (page === event.data) tab.postMessage(page);
	};
}

self.addEventListener("connect", event => {
	const [tab] = /** @type {MessageEvent} */ (event).ports;
	tab.onmessage = ({data}) => {
		if (data) pages.set(tab, data);
		else pages.delete(tab);
		listen();
	};
});
