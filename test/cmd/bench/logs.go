package main

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/dewarhq/dewar/task"
)

const (
	printLogs  = "logs of 2 million lines into a pipe"
	searchLogs = "logs of 2 million lines, searched for a fixed string"

	catRow  = "cat"
	grepRow = "grep -F"

	// writeLog prints lines of about 75 bytes, of which every thousandth contains ERROR.
	writeLog = `awk 'BEGIN { for (i = 0; i < 2000000; i++)
		printf "%s request %d from 10.0.%d.%d: GET /api/items/%d took %d ms\n", i % 1000 ? "INFO" : "ERROR", i, i % 251, i % 241, i * 7, i % 97 }'`
)

func measurePrintLogs(b *bench) ([]Row, error) {
	return compareLogs(b, catRow, []string{"cat"})
}

func measureSearchLogs(b *bench) ([]Row, error) {
	return compareLogs(b, grepRow, []string{"grep", "-F", "ERROR"}, "--grep", "ERROR")
}

// compareLogs runs "dewar logs" with flags and a peer on the same log, in turn. The log's path is
// appended to the peer's arguments.
func compareLogs(b *bench, peerRow string, peer []string, flags ...string) ([]Row, error) {
	run, err := b.newRun(taskFile{Name: "logs", Processes: []process{{Name: "p", Cmdline: writeLog}}})
	if err != nil {
		return nil, err
	}
	if _, err := timed(run.command()); err != nil {
		return nil, err
	}
	log := filepath.Join(run.dir().Logs(task.RunID{Process: "p"}), "stdout")
	rows := newRows("ms", peerRow, dewarRow, peerRow+", CPU", dewarRow+", CPU")
	for range b.times {
		commands := []*exec.Cmd{
			exec.Command(peer[0], append(peer[1:], log)...),
			b.dewar(append([]string{"logs", "--root", run.root, taskID}, flags...)...),
		}
		for i, cmd := range commands {
			var output byteCounter
			cmd.Stdout = &output
			start := time.Now()
			if err := cmd.Run(); err != nil || output == 0 {
				return nil, fmt.Errorf("%s printed %d bytes: %v", cmd, output, err)
			}
			rows[i].Values = append(rows[i].Values, float64(time.Since(start))/1e6)
			rows[2+i].Values = append(rows[2+i].Values, float64(cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime())/1e6)
		}
	}
	return rows, nil
}

// byteCounter counts and discards what is written to it.
type byteCounter int

func (c *byteCounter) Write(p []byte) (int, error) {
	*c += byteCounter(len(p))
	return len(p), nil
}
