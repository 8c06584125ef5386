// Package aurora serves programs that were written for Apache Aurora's scheduler.
//
//	POST /api ─▶ thrift.go ─▶ methods.go ─▶ a view of the store, or one event in its log
//	GET /vars.json, /offers …             ─▶ routes.go
//	ZooKeeper ◀─ announce.go, while this node leads
//
// Tokens, limits and redirects to the leader are those of package api. A job is translated when
// it arrives, and is then a job like any other. What the client has sent is kept beside it
// (core.Origin), because clients compare what they read with what they wrote.
//
// The tags of the types are the numbers of their fields in Aurora's api.thrift, release 0.22.
package aurora
