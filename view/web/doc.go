// Package web contains what the web UIs of dewar-observer and dewar-scheduler share: request
// filtering, the page layout, styles, components and live updates. It knows nothing about
// tasks, jobs or authorization.
//
// # Pages
//
// Pages are rendered on the server with html/template, so user input is always escaped. Each
// program has a directory of templates. A template defines "body" and receives a Page; Write
// wraps it in the layout. Pages work without JavaScript, with the keyboard alone, and at widths
// from 360 pixels:
//
//	site, err := web.ParseTemplates(html)
//	site.Write(w, http.StatusOK, "task.html", web.Page{Title: id, Up: []web.Link{{"Tasks", "/"}}, Body: task})
//
// # Components
//
// Components are defined in parts.html and styled in assets/style.css. A page uses one as
// {{template "table" .Runs}}.
//
//	name      data                    description
//	site      Page                    the host or cluster name, for a menu
//	state     string                  a colored state or verdict: is-running, is-failed …
//	table     Table (NewTable)        rows with links, sparklines and colored states
//	facts     rows of two strings     name-value pairs
//	time      time.Time
//	line      string                  a log line, colored by its escape sequences (Spans)
//	filter    observer.Filter         log filter fields (LogRows); also requires Processes
//	unwrap                            a checkbox that disables wrapping of log lines
//	graph     Graph (NewGraph)        a dependency graph
//	timeline  Timeline (NewTimeline)  time intervals as bars
//	chart     Chart (NewChart)        a time series with its limit and event marks
//
// Drawings are SVG with aria-hidden, so each needs an equivalent table next to it.
//
// # Live updates
//
// An element with an id and the data-live attribute is updated automatically: when the server
// reports a change, the page is fetched again and these elements are replaced. One that
// contains an element of class "follow", or is inside one of class "window", stays scrolled to
// the end as it grows, and pauses while the user has scrolled back. A form of class "live" is
// submitted as the user types.
//
//	tab ──┐                         GET /events?page=/&page=/tasks/web
//	tab ──┼─▶ assets/events.js ─────────────────────────────────────────▶ Events
//	tab ──┘   (a shared worker)  ◀──── data: /tasks/web ─────────────────
//
// A browser thus has one stream for all its tabs, and none while they are hidden. Six streams
// would block every other request to the server.
//
// # Requests
//
// Both sites use HTTP Basic authentication, because a browser would send a session cookie to every port
// of the host, including the tasks' ports.
//
// Guard wraps all handlers of a site. It rejects requests that another origin may have caused,
// including other ports on the same host, where tasks listen. Pages may load resources only
// from /assets/, which Assets serves. Inline scripts and styles are not allowed.
package web
