// Package client is a client for the scheduler's HTTP API. The request and response types are
// in package v1.
//
//	Client.Do ─▶ a node ─ 307 ─▶ the leader ─▶ response, or a *StatusError
//	   ▲            │
//	   └── retry ◀──┘ if the node is unreachable or there is no leader; with the same
//	                  Idempotency-Key, so that nothing is applied twice
//
// If a node has not responded after 750 ms, or its state is stale, the other nodes in
// [Client.URLs] are tried too. Later requests begin with the node whose response was used.
//
// Each route has a typed method, such as [Client.ListJobs] or [Client.UpdateJob]. [Client.Do] sends
// any other request, for example a job file in YAML. A job key has the form
// ROLE/ENVIRONMENT/NAME, and a pattern is a key that may contain the wildcards * and ?.
//
// The package neither interprets responses nor defines flags.
//
// The package is public: a change to its exported names requires an upgrade step in the changelog.
package client
