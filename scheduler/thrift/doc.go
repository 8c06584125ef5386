// Package thrift serves clients written for Apache Aurora's scheduler.
//
//	POST /api ─▶ thrift.go ─▶ methods.go ─▶ service.Reader, or one event through service.Propose
//	GET /vars.json, /offers …             ─▶ routes.go
//	ZooKeeper ◀─ announce.go, while this node is the leader
//
// Package api provides the listener, limits and redirects to the leader. A job is translated on
// arrival and then treated like any other. The client's original configuration is stored with
// it (fsm.Origin), because clients compare what they read with what they wrote.
//
// The struct tags are the field numbers in Aurora's api.thrift, release 0.22.
package thrift
