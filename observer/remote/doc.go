// Package remote brings the logs of an agent's tasks to the scheduler, for its pages.
//
//	scheduler                                       dewar-observer --logs-listen
//	Client.Read ── POST /v1/logs, mutual TLS ─────▶ Serve ─▶ Read ─▶ the task's directory
//	Client.Copy ── POST /v1/logs/text ────────────▶ Serve ─▶ Copy
//
// The answer is data and no HTML, so an agent that was broken into can show nothing but text. The
// observer knows a scheduler by its certificate; which user may see a log is the scheduler's matter.
//
// Deliberately absent: other files than logs, and tasks that no Mesos agent has started.
package remote
