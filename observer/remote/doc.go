// Package remote serves the logs, resource usage, processes and explanations of an agent's tasks to the scheduler.
//
//	scheduler                                         dewar-observer --logs-listen
//	Client.Read ─────── POST /v1/logs, mutual TLS ──▶ Serve ─▶ Read ─▶ the task's directory
//	Client.Copy ─────── POST /v1/logs/text ─────────▶ Serve ─▶ Copy
//	Client.ReadChunk ── POST /v1/logs/chunk ────────▶ Serve ─▶ taskdir.ReadChunk
//	Client.ReadUsage ── POST /v1/usage ─────────────▶ Serve ─▶ usage.Sampler
//	Client.ReadVolumes ─ POST /v1/volumes ──────────▶ Serve ─▶ disk.VolumeMeter
//	Client.ExplainTask ─ POST /v1/why ──────────────▶ Serve ─▶ why.Explain
//	Client.QuoteTask ─── POST /v1/quotation ────────▶ Serve ─▶ why.QuoteTask
//	Client.ReadOverview ─ POST /v1/overview ────────▶ Serve ─▶ taskview.Status.Overview
//	Client.CheckSecrets ─ POST /v1/secrets ─────────▶ Serve ─▶ taskdir.View.CheckSecrets
//
// Responses contain data rather than HTML, so a compromised agent can inject only text. The
// observer authenticates the scheduler by its certificate; the scheduler decides which user may
// see a log.
//
// By design, the package changes nothing, and serves only the tasks and volumes of a Mesos agent.
package remote
