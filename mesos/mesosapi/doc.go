// Package mesosapi is the client side of Mesos' v1 HTTP API: the common part of an executor's
// connection to its agent and a scheduler's connection to the master.
//
//	Peer ─ Subscribe ─▶ Stream ─ Next ─▶ an event … an error
//	  └─── Caller.Call, one after the other, on a persistent connection ──▶ a status
//
// # Protection against a faulty peer
//
// A peer can use no more memory than Peer.MaxEventSize bytes for an event, and can block
// a caller no longer than connectTimeout and Peer.Timeout, except while a stream is open. Errors
// quote a limited part of what it sent.
//
// # Why http.Transport is not used
//
// mesos-go's client (httpcli) uses http.Transport, which has two goroutines and two buffers per
// connection, cannot tell when they have ended, and may speak HTTP/2. Its RecordIO reader keeps the
// largest buffer that it ever needed, and panics at a length beyond 2⁶³. Little remains to be done
// here: net/http writes the request and reads the head of the response, and mesos-go's codecs
// handle the messages.
//
// Not in this package: when to call, and what an event means.
package mesosapi
