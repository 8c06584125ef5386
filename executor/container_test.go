package executor

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// processes returns the live processes of the container, with their command lines. They are found
// by the container's directory in their environment.
func (w *world) processes() map[int]string {
	files, err := filepath.Glob("/proc/[0-9]*/environ")
	if err != nil {
		w.Fatal(err)
	}
	found := make(map[int]string)
	for _, file := range files {
		env, err := os.ReadFile(file)
		if err != nil || !bytes.Contains(env, []byte(w.dir)) {
			continue
		}
		pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(file)))
		cmdline, _ := os.ReadFile(filepath.Join(filepath.Dir(file), "cmdline"))
		found[pid] = strings.Trim(string(cmdline), "\x00")
	}
	return found
}

// killSupervisor kills the executor process, once there is one.
func (w *world) killSupervisor() {
	w.Helper()
	w.eventually("there is a brain", func() bool {
		var brains []int // the first is the executor; others are its children, about to execute a command
		for pid, cmdline := range w.processes() {
			if cmdline == os.Args[0] {
				brains = append(brains, pid)
			}
		}
		return len(brains) > 0 && syscall.Kill(slices.Min(brains), syscall.SIGKILL) == nil
	})
}

// eventually waits for a condition of which there is no notification.
func (w *world) eventually(what string, is func() bool) {
	w.Helper()
	for end := time.Now().Add(patience); !is(); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			w.Fatalf("in vain waited until %s; there live %v", what, w.processes())
		}
	}
}
