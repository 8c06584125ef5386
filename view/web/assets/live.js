// Keeps a page current: fetches it again when the server says that it has changed, and replaces
// its content. A form with the class "live" is sent as one types.

// The address with which one signs in has the password in it. The browser knows it now, and must not
// keep it in its history; nor could a page with such an address change its own.
if (new URL(document.URL).username) location.replace(new URL(location.pathname + location.search + location.hash, location.origin));

const page = () => location.pathname + location.search;

/** @type {MessagePort | Worker | undefined} */
let worker;
if (document.querySelector("[data-live]")) { // otherwise the page stays as it was loaded
	const script = new URL("/assets/events.js", location.origin);
	worker = window.SharedWorker ? new SharedWorker(script).port : new Worker(script);
	worker.onmessage = event => {
		if (event.data === null) warn(away);
		else if (event.data === 401) promptToSignIn(page());
		else if (event.data === page()) void refresh();
	};
	document.addEventListener("visibilitychange", watch);
	window.addEventListener("pageshow", watch);
	window.addEventListener("pagehide", () => worker?.postMessage(null));
	watch();
}

/** Says which page this tab shows; a hidden one needs no events. */
function watch() {
	worker?.postMessage(document.hidden ? null : page());
}

const away = "The server does not answer.";

/**
 * Says that the page is out of date, so that nobody trusts it.
 * @param {string} reason none: it is current
 */
function warn(reason) {
	say("stale", "alert", reason && `${reason} This page has not been updated since ${new Date().toLocaleTimeString()}.`);
}

/**
 * Says that the user's token is no longer valid.
 * @param {string} href where the server asks for another one
 */
function promptToSignIn(href) {
	if (document.querySelector(".stale.sign-in")) return;
	warn("");
	say("stale", "alert", "Your token is no longer valid, so this page is not updated. ");
	const note = document.querySelector(".stale");
	note?.classList.add("sign-in");
	note?.append(Object.assign(document.createElement("a"), {href, textContent: "Sign in"}));
}

/**
 * Shows a note at the bottom of the window, unless one of this class is there.
 * @param {string} className
 * @param {string} role
 * @param {string} textContent none: the note is removed
 */
function say(className, role, textContent) {
	const note = document.querySelector("." + className);
	if (!textContent) note?.remove();
	else if (!note) document.body.append(Object.assign(document.createElement("p"), {className, role, textContent}));
}

let busy = false, again = false, shown = page();

/** Fetches the page, and replaces what has changed in it. */
async function refresh() {
	if (busy) {
		again = true;
		return;
	}
	busy = true;
	try {
		const address = page();
		const answer = await fetch(new URL(address, location.origin));
		const fresh = new DOMParser().parseFromString(await answer.text(), "text/html");
		const signIn = fresh.getElementById("sign-in")?.getAttribute("href");
		if (answer.status === 401 || signIn && !document.getElementById("sign-in")) { // a guest would get fewer buttons
			promptToSignIn(signIn ?? address);
			return;
		}
		if (answer.ok && address === page()) {
			replace(fresh, address !== shown);
			shown = address;
		}
		warn(answer.ok ? "" : `The server answers “${answer.status} ${answer.statusText}”.`);
	} catch {
		warn(away); // the next event comes when it is back
	} finally {
		busy = false;
		if (again) {
			again = false;
			void refresh();
		}
	}
}

/** What can have the focus in a part of a page. */
const places = "a[href], summary, [tabindex]";

/** How many pixels from the end of a log count as its end. */
const near = 40;
let later = 0;

/**
 * Replaces the parts of this page that are marked with data-live. One in which the user selects text,
 * holds down a button or reads earlier lines of a log is replaced when that is over.
 * @param {Document} fresh
 * @param {boolean} asked the user has asked for other content
 */
function replace(fresh, asked) {
	clearTimeout(later);
	const end = document.documentElement;
	const atEnd = end.scrollHeight - end.scrollTop - end.clientHeight < near;
	document.title = fresh.title;
	const next = fresh.querySelector("[data-live] [rel=next]")?.getAttribute("href"); // a log goes on elsewhere
	if (next && atEnd && !document.querySelector("[rel=next]") && fresh.querySelector(".follow")) location.assign(next);
	for (const details of document.querySelectorAll("details[id]")) {
		fresh.getElementById(details.id)?.toggleAttribute("open", details.hasAttribute("open"));
	}
	const selection = getSelection();
	let waits = false, paused = false;
	for (const part of document.querySelectorAll("[data-live]")) {
		const now = fresh.getElementById(part.id);
		if (!now || now.innerHTML === part.innerHTML) continue;
		const read = part.querySelector(".follow") ? !atEnd : (part.closest(".window")?.scrollTop ?? 0) < -near;
		const used = part.matches(":active") || selection && !selection.isCollapsed && part.contains(selection.anchorNode);
		if (asked || !read && !used) {
			swap(part, now);
		} else {
			waits = true;
			paused ||= read;
		}
	}
	if (waits) later = setTimeout(replace, 250, fresh, false);
	say("paused", "status", paused ? "There are new lines. Scroll to the end of the log to follow it." : "");
	if (atEnd && !waits && document.querySelector(".follow")) end.scrollTop = end.scrollHeight;
}

/**
 * Replaces one part, and keeps the focus and what is scrolled in it.
 * @param {Element} part
 * @param {Element} now
 */
function swap(part, now) {
	const before = /** @type {HTMLElement[]} */ ([...part.querySelectorAll(places)]);
	const focused = before.findIndex(place => place === document.activeElement);
	const scrolled = [...part.querySelectorAll(".wide, .log")].map(box => ({left: box.scrollLeft, top: box.scrollTop}));
	part.replaceWith(document.adoptNode(now));
	now.querySelectorAll(".wide, .log").forEach((box, i) => box.scrollTo(scrolled[i]));
	if (focused < 0) return;
	const after = /** @type {HTMLElement[]} */ ([...now.querySelectorAll(places)]);
	const to = before[focused].getAttribute("href");
	(after.find(place => to && place.getAttribute("href") === to) ?? after[focused])?.focus({preventScroll: true});
}

if (document.querySelector(".follow") && !location.hash) document.documentElement.scrollTop = document.documentElement.scrollHeight;

for (const form of /** @type {NodeListOf<HTMLFormElement>} */ (document.querySelectorAll("form.live"))) {
	form.addEventListener("input", event => {
		if (event.target instanceof HTMLInputElement && !event.target.name) return; // it only changes the look
		const query = new URLSearchParams();
		for (const [name, value] of new FormData(form)) if (typeof value === "string" && value) query.set(name, value);
		history.replaceState(null, "", new URL(location.pathname + (query.size ? "?" + query : ""), location.origin));
		watch();
		void refresh();
	});
}
