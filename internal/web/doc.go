// Package web has what the pages of dewar-observer and dewar-scheduler share: which requests are
// answered at all, the frame around a page, its look, its parts, and the events that keep it current.
// It knows no tasks and no jobs, and not who may see which page.
//
// # A page
//
// Pages are made on the server with html/template, so whatever users have written stays text. A
// program has a directory of them. Each defines "body", and gets a Page; Write puts the frame around
// it. They work without JavaScript, with the keyboard, and from 360 pixels on:
//
//	site, err := web.ParseTemplates(html)
//	site.Write(w, http.StatusOK, "task.html", web.Page{Title: id, Up: []web.Link{{"Tasks", "/"}}, Body: task})
//
// # Parts
//
// parts.html has their templates, and assets/style.css their look. In a page they are used as
// {{template "table" .Runs}}.
//
//	name      from                    what it is
//	site      Page                    the name of the machine or cluster, for a menu
//	state     a text                  a state or verdict with its colour: is-running, is-failed …
//	table     Table (NewTable)        rows with links and sparklines; states have colours
//	facts     rows of two texts       names, and what is said of them
//	time      time.Time
//	line      a text                  a line of a log with the colours of its escape sequences (Spans)
//	filter    an observer.Filter      fields that choose lines (LogRows); it also needs Processes
//	unwrap                            a box that keeps the lines of logs from wrapping
//	graph     Graph (NewGraph)        what comes after what
//	timeline  Timeline (NewTimeline)  what was when, as bars
//	chart     Chart (NewChart)        a value over time, with its limit, and marks for what happened
//
// The drawings are SVG. They have aria-hidden, so a table beside them has to say the same.
//
// # Changes
//
// A part of a page with an id and the attribute data-live stays current. The page is fetched again
// when the server says that it has changed, and these parts are replaced. One of them that contains
// an element with the class follow, or is in one with the class window, stays at its end while it
// grows, and stands still while the user has scrolled back. A form with the class live is sent as one
// types.
//
//	tab ──┐                         GET /events?page=/&page=/tasks/web
//	tab ──┼─▶ assets/events.js ─────────────────────────────────────────▶ Events
//	tab ──┘   (a shared worker)  ◀──── data: /tasks/web ─────────────────
//
// So a browser has one stream for all its tabs, and none while they are hidden: six streams would
// block every other request to the server.
//
// # Requests
//
// Guard is around all handlers of a site. It refuses what a web page of somebody else may have caused,
// which another port of this machine is, too: tasks listen there. It allows a page to load only what
// is below /assets/, which Assets serves. Neither scripts nor styles can stand in a page.
package web
