package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

const (
	listOldTasks   = "listing 100 old tasks, CPU"
	compactedRow   = "dewar, just compacted"
	oldBaselineRow = "baseline"

	oldTasks = 100

	// A supervisor records passing probes in batches, and compacts its journal after this much growth.
	probesPerRecord   = 10
	compactAfterBytes = 1 << 20
)

// measureOldTasks measures "dewar status" of services whose journals are spread evenly between two
// compactions, as on a host that has been up for days.
func measureOldTasks(b *bench) (rows []Row, err error) {
	run, err := b.startService()
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, run.kill()) }()
	payloads, err := agedJournal(run.dir())
	if err != nil {
		return nil, err
	}
	oldRoot, err := b.spreadJournal(run.dir(), payloads)
	if err != nil {
		return nil, err
	}
	compactedRoot, err := b.spreadJournal(run.dir(), payloads[:1])
	if err != nil {
		return nil, err
	}

	type listing struct{ bin, root string }
	rows = newRows("ms", dewarRow, compactedRow)
	listings := []listing{{b.bin, oldRoot}, {b.bin, compactedRoot}}
	if b.baseline != "" {
		rows = append(rows, Row{By: oldBaselineRow, Unit: "ms"})
		listings = append(listings, listing{b.baseline, oldRoot})
	}
	for range b.times {
		for i, l := range listings {
			ms, err := b.listActiveTasks(l.bin, l.root)
			if err != nil {
				return nil, err
			}
			rows[i].Values = append(rows[i].Values, ms)
		}
	}
	return rows, nil
}

// agedJournal returns the journal that a service will have just before its second compaction, if
// all its probes are like the first: a snapshot, and then batches of results.
func agedJournal(dir task.Dir) ([][]byte, error) {
	m, probed, err := foldFirstProbe(dir)
	if err != nil {
		return nil, err
	}
	at := taskdir.Now()
	probed.Results = slices.Repeat(probed.Results[:1], probesPerRecord)
	for range 2 { // fills the results that a snapshot keeps
		if err := m.Apply(at, probed); err != nil {
			return nil, err
		}
	}
	snapshot, err := m.Snapshot()
	if err != nil {
		return nil, err
	}
	payloads := [][]byte{machine.Encode(m.Seq(), at, snapshot[0])}
	for size := 0; size < compactAfterBytes; {
		payload := machine.Encode(m.Seq()+uint64(len(payloads)), at, probed)
		payloads = append(payloads, payload)
		size += journal.FrameSize + len(payload)
	}
	return payloads, nil
}

// foldFirstProbe waits for the first probe of a task, and returns the state after its record.
func foldFirstProbe(dir task.Dir) (m *machine.Machine, probed machine.Probed, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	err = taskdir.Follow(ctx, dir, func(c taskdir.Change) (more bool, err error) {
		if c.First {
			m = machine.NewForLaunch(c.View.Launch)
		}
		for _, e := range c.Entries {
			if err := m.Fold(e); err != nil {
				return false, err
			}
			if r, ok := e.Record.(machine.Probed); ok {
				probed = r
				return false, nil
			}
		}
		return true, nil
	})
	return m, probed, err
}

// spreadJournal returns a task root with copies of a task, whose journals are ever longer prefixes of
// payloads.
func (b *bench) spreadJournal(original task.Dir, payloads [][]byte) (root string, err error) {
	root, err = b.dir()
	if err != nil {
		return "", err
	}
	for i := range oldTasks {
		dir := task.Dir(filepath.Join(root, fmt.Sprint("service-", i)))
		if err := linkTask(string(original), string(dir)); err != nil {
			return "", err
		}
		if err := os.Remove(dir.Journal()); err != nil {
			return "", err
		}
		j, err := journal.Open(dir.Journal(), journal.Options{}, nil)
		if err != nil {
			return "", err
		}
		prefix := payloads[:1+i*len(payloads)/oldTasks]
		if err := errors.Join(j.Append(journal.Ordinary, prefix...), j.Close()); err != nil {
			return "", err
		}
	}
	return root, nil
}

// listActiveTasks returns the CPU time of "dewar status" of the build in bin.
func (b *bench) listActiveTasks(bin, root string) (ms float64, err error) {
	cmd := b.dewar("status", "--root", root, "--mesos-root", root)
	cmd.Path = filepath.Join(bin, "dewar")
	cmd.Env = append(cmd.Env, "XDG_CACHE_HOME="+b.tempDir)
	out, err := cmd.Output()
	if err != nil {
		return 0, fmt.Errorf("dewar status: %w", err)
	}
	if bytes.Count(out, []byte("ACTIVE")) != oldTasks || bytes.Contains(out, []byte("quarantined")) {
		return 0, fmt.Errorf("dewar status did not list %d intact, active tasks:\n%s", oldTasks, out)
	}
	return float64(cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime()) / 1e6, nil
}
