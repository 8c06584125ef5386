package client

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/task"
)

// StartShim starts the shim of a task in a session of its own, together with the supervisor
// that it has to keep running. It returns when the program has been started, not when the
// shim has taken its lock: if another shim holds the task, the new one ends with code 5.
// Both paths have to be absolute.
//
// The output of the shim, and of processes with the destination console, goes to the task's
// console file. The shim and the supervisor inherit our environment, without the variables
// that mark a process as part of a task. Otherwise, if we are such a process, the new shim
// would be taken for one as well.
//
// StartShim does not wait for the shim's end: the caller should end before the shim, or it
// keeps a zombie.
func StartShim(dir task.Dir, shimBinary, supervisorBinary string) error {
	console, err := os.OpenFile(dir.Console(), os.O_WRONLY|os.O_CREATE|os.O_APPEND|syscall.O_NOFOLLOW, 0o640)
	if err != nil {
		return fmt.Errorf("start the shim of %s: %w", dir, err)
	}
	defer console.Close()
	null, err := os.Open(os.DevNull)
	if err != nil {
		return fmt.Errorf("start the shim of %s: %w", dir, err)
	}
	defer null.Close()
	_, err = syscall.ForkExec(shimBinary, []string{shimBinary, string(dir), "--", supervisorBinary, string(dir)}, &syscall.ProcAttr{
		Dir:   "/",
		Env:   shim.Tuned(unmarked(os.Environ())),
		Files: shim.ExecFiles(null.Fd(), console.Fd()),
		Sys:   &syscall.SysProcAttr{Setsid: true},
	})
	if err != nil {
		return fmt.Errorf("start the shim of %s: execute %s: %w", dir, shimBinary, err)
	}
	return nil
}

func unmarked(env []string) []string {
	return slices.DeleteFunc(env, func(e string) bool {
		name, _, _ := strings.Cut(e, "=")
		switch name {
		case "DEWAR_TASK_ID", "DEWAR_PROCESS", "DEWAR_RUN", "NOTIFY_SOCKET":
			return true
		}
		return false
	})
}
