// Package pages has the scheduler's pages for browsers. Their frame and parts are in internal/web.
//
//	/                        jobs by role and environment, those that are not well first   jobs.go
//	/jobs/KEY                instances, why they do not run, the update, the schedule      job.go
//	/jobs/KEY/versions       revisions, their differences, past updates                    versions.go
//	/jobs/KEY/INSTANCE       its tasks, and the log of one                                 instance.go
//	/logs/TASK               the whole log of a task, as a file                            download.go
//	/cluster                 agents, drains, offers, nodes                                 cluster.go
//	/history                 events                                                        history.go
//	/change                  says what a change does, asks, and makes it                   change.go
//
// Package api says who asks (api.Visitor). Lists come from the store, of which a page takes a hundred
// rows at most. Explanations and all changes go through the routes of the API, so a page can do nothing
// that its user's token could not do there.
//
// Open pages are fetched again when they have changed, in rounds, which become longer when they cost
// too much (live.go): the scheduler has more important work.
package pages
