// Package stopsignal makes one request to stop a command count once.
//
// Several commands stop gracefully on the first signal, and give up on the second. But one request
// often arrives as two signals: the shell and the kernel both report a closed terminal, timeout(1)
// signals its child and then its process group, and npm forwards a Ctrl-C that its child has already
// received. The repetition is called an echo.
//
// Only its timing distinguishes an echo from a second request. A command therefore waits for echoes
// before it acts on the first signal, and not afterward, so that a signal from someone who has seen
// the stop begin always counts.
package stopsignal
