// Package web implements the scheduler's web UI. The shared layout and components are in
// view/web.
//
//	/                        unavailable agents, then jobs, unhealthy ones first      jobs.go
//	/jobs/KEY                instances, why they are not running, releases, schedule  job.go
//	/jobs/KEY/versions       revisions, their differences, past updates               versions.go
//	/jobs/KEY/logs           the merged logs of all instances                         logs.go
//	/jobs/KEY/INSTANCE       its tasks; the processes, checks and log of one          instance.go
//	/logs/TASK               the complete log of a task, as a download                download.go
//	/cluster                 agents, drains, offers, nodes                            cluster.go
//	/history                 events                                                   history.go
//	/change                  describes a change and applies it after confirmation     change.go
//
// The page of an instance states each fact once. Its banner (banner.go) has the cause of any trouble, and
// the tables link to the banner instead of repeating it.
//
// Package api identifies the user (api.Visitor). Lists come from a service.Reader and show at
// most a hundred rows. Explanations and all changes are operations of package service, so a
// page permits nothing that the user's token does not.
//
// Browsers reload an open page when it has changed. Reloads happen in rounds, which lengthen
// when rendering is expensive (cache.go), so that the UI does not starve scheduling.
package web
