package evidence

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/task"
)

// ChildArgument is the first argument with which a program of ours is started to gather evidence.
// The program then has to call Main with the second argument.
const ChildArgument = "@evidence"

const (
	exitNoRoom = 3
	exitFailed = 4
)

// about says what the child is to read.
type about string

const (
	aboutAll       about = "data of processes and logs"
	aboutProcesses about = "data of processes"
	aboutLogs      about = "data of logs"
)

// question is the child's second argument: what to gather, and where to write it.
type question struct {
	About  about         `json:"about"`
	Into   string        `json:"into"` // the directory of the bundle
	Within time.Duration `json:"within"`
	Dir    task.Dir      `json:"dir"`
	Run    task.RunID    `json:"run"`
	UID    int           `json:"uid"`
	Pid    int           `json:"pid"`
	Start  uint64        `json:"start"`
	Place  *cgroup.Place `json:"place,omitempty"`
}

// Main is the program of the child that reads processes and logs. It returns the exit
// status, and writes to stderr what is missing.
func Main(argument string) int {
	var q question
	if err := json.Unmarshal([]byte(argument), &q); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return exitFailed
	}
	ctx, cancel := context.WithTimeout(context.Background(), q.Within)
	defer cancel()
	missing, err := q.answer(ctx)
	for _, what := range missing {
		fmt.Fprint(os.Stderr, what, "; ")
	}
	switch {
	case errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT):
		fmt.Fprintln(os.Stderr, err)
		return exitNoRoom
	case err != nil:
		fmt.Fprintln(os.Stderr, err)
		return exitFailed
	case ctx.Err() != nil:
		fmt.Fprintln(os.Stderr, "some data of processes: the time was up")
	}
	return 0
}

// answer writes all files in parallel, so that one blocked read does not delay the other
// files.
func (q *question) answer(ctx context.Context) (missing []string, err error) {
	var mutex sync.Mutex
	var all sync.WaitGroup
	note := func(what string, e error) {
		mutex.Lock()
		defer mutex.Unlock()
		if what != "" {
			missing = append(missing, what)
		}
		err = errors.Join(err, e)
	}
	for _, stream := range []string{"stdout", "stderr"} {
		if q.About != aboutProcesses {
			all.Go(func() { note(q.tail(stream)) })
		}
	}
	if q.About != aboutLogs {
		q.askProcesses(ctx, &all, note)
	}
	all.Wait()
	return missing, err
}

// askProcesses starts to write the files about processes.
func (q *question) askProcesses(ctx context.Context, all *sync.WaitGroup, note func(string, error)) {
	pids, listErr := q.pids()
	if listErr != nil {
		note("the processes of the run: "+listErr.Error(), nil)
	}
	for name, each := range map[string]struct {
		most int
		fill func(context.Context, *limitedFile, []int)
	}{
		"procs.txt":    {mostProcs, fillProcs},
		"sockets.txt":  {mostSockets, fillSockets},
		"cmdlines.txt": {mostCmdlines, fillCmdlines},
	} {
		if len(pids) > 0 {
			all.Go(func() { note("", q.writeFile(ctx, name, each.most, pids, each.fill)) })
		}
	}
}

func (q *question) writeFile(ctx context.Context, name string, most int, pids []int, fill func(context.Context, *limitedFile, []int)) error {
	s, err := newLimitedFile(filepath.Join(q.Into, name), most)
	if err != nil {
		return err
	}
	fill(ctx, s, pids)
	return s.close()
}

// tail writes the end of a log. A log that cannot be read is reported as missing, not as an
// error.
func (q *question) tail(stream string) (missing string, err error) {
	text, err := sandbox.LogEnd(q.Dir, q.Run, stream, q.UID, mostTail-len(cutOff))
	if errors.Is(err, os.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return stream + ": " + err.Error(), nil
	}
	return "", write(filepath.Join(q.Into, stream+".tail"), mostTail, text)
}

// pids returns the processes of the run, the main process first.
func (q *question) pids() (pids []int, err error) {
	alive := q.Pid != 0 && shim.Alive(q.Pid, q.Start)
	if q.Place != nil {
		pids, err = cgroup.Open(*q.Place).Process(q.Run.Process).Procs()
	} else if alive {
		pids, err = sessionAndDescendants(q.Pid)
	}
	pids = slices.DeleteFunc(pids, func(pid int) bool { return pid == 0 || pid == q.Pid })
	if alive {
		pids = slices.Insert(pids, 0, q.Pid)
	}
	return pids, err
}

// sessionAndDescendants returns all processes in the session of a process, and all its descendants. An
// orphan is adopted by the process' own parent, the shim.
func sessionAndDescendants(pid int) (pids []int, err error) {
	main, err := shim.ReadStat(pid)
	if err != nil {
		return nil, err
	}
	stats, err := shim.Below([]int{main.Ppid}, main.Start)
	if err != nil {
		return nil, err
	}
	of := map[int]bool{pid: true}
	for known := 0; known < len(of); { // a child may be listed before its parent
		known = len(of)
		for _, s := range stats {
			if s.Sid == pid || of[s.Ppid] {
				of[s.Pid] = true
			}
		}
	}
	for _, s := range stats {
		if of[s.Pid] {
			pids = append(pids, s.Pid)
		}
	}
	return pids, nil
}
