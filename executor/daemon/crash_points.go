//go:build crashpoints

package daemon

import (
	"os"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// crashHook returns a function that tests use to kill a supervisor at crash points, controlled by
// its environment:
//
//	DEWAR_PANIC=FILE        panic at the first point while FILE exists
//	DEWAR_CRASH_AT=N        SIGKILL to itself at the Nth point
//	DEWAR_CRASH_ONCE=FILE   … only if FILE does not exist yet; it is created then
//	DEWAR_CRASH_COUNT=FILE  append one byte to FILE at each point
func crashHook() func(point string) {
	target, _ := strconv.Atoi(os.Getenv("DEWAR_CRASH_AT"))
	once, count, panicFile := os.Getenv("DEWAR_CRASH_ONCE"), os.Getenv("DEWAR_CRASH_COUNT"), os.Getenv("DEWAR_PANIC")
	if target == 0 && count == "" && panicFile == "" {
		return nil
	}
	passed := 0
	return func(point string) {
		passed++
		if count != "" {
			writeMark(count, os.O_APPEND)
		}
		if panicFile != "" && exists(panicFile) {
			panic("requested by DEWAR_PANIC: " + point)
		}
		if passed == target && (once == "" || writeMark(once, os.O_EXCL)) {
			if err := unix.Kill(os.Getpid(), unix.SIGKILL); err != nil {
				panic(err)
			}
			select {} // the signal will arrive
		}
	}
}

// exitHook makes a supervisor that has released its task hang for the duration in DEWAR_EXIT_DELAY.
func exitHook() {
	delay, _ := time.ParseDuration(os.Getenv("DEWAR_EXIT_DELAY"))
	time.Sleep(delay)
}

// writeMark writes one byte and reports whether that succeeded.
func writeMark(path string, flag int) bool {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|flag, 0o644)
	if err != nil {
		return false
	}
	defer f.Close()
	_, err = f.Write([]byte("."))
	return err == nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
