// Package program contains what dewar-scheduler, dewar-observer and dewar-local share: signal
// handling, error reporting and exit statuses.
package program
