// Package text prepares untrusted text for output: it removes what could control a
// terminal, hides credentials in URLs, and shortens, counts and quotes. It also decodes
// the text files that people write.
//
// It imports no other package of Dewar, and every package except the shim may use it.
// Its results are for people and may change between releases, so they must not be written
// into the scheduler's replicated state by fsm.State.Apply.
package text
