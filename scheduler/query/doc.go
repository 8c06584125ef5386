// Package query derives facts from an fsm.State for the APIs, DNS and the web UI, and for the checks that
// package service makes before it proposes an event. It never changes the State, and Apply does not use it, so its
// rules can change in any release.
package query
