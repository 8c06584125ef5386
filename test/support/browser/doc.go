// Package browser tests web pages in a real Chromium.
//
// A tab fails the test on console errors (exceptions, blocked scripts and styles), on a page that
// is wider than the window, and on serious accessibility findings of axe-core. With
// DEWAR_SHOTS=DIR, Tab.CheckLayout saves screenshots there: light and dark, narrow and wide.
//
//	tab := browser.New(t).Open(address)
//	tab.Until(`document.querySelector("h1").textContent.includes("ACTIVE")`)
//	tab.CheckLayout("task")
//
// The browser can reach only the local host.
package browser
