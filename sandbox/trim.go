package sandbox

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/sandbox/disk"
	"github.com/dewarhq/dewar/task"
)

const (
	// Logs are trimmed when they use over trimPercent of the space that other files leave, to
	// at most keepPercent of it.
	trimPercent = 80
	keepPercent = 50
	// Over urgentPercent, a rotation waits only until the next call for the end of a line.
	urgentPercent = 90

	// minKeep is how much of its end every log keeps, so that a crash can be explained.
	minKeep = 4096
)

// LogTrimmer discards the oldest output of processes to keep a sandbox within its disk limit.
type LogTrimmer struct {
	Dir       task.Dir
	Processes []string
	MinKeep   int64 // bytes that the logs keep together, however little space is left

	// Rotate asks the shim to rotate a log. The error is fs.ErrClosed if the shim no longer writes
	// that log, and errors.ErrUnsupported if it is too old for the request.
	Rotate func(run task.RunID, stream string, urgent bool) error

	spaceIsScarce bool // less than the limit is available, as under any quota
}

// runLog is the stdout or stderr of a run.
type runLog struct {
	run    task.RunID
	stream string
	age    int   // number of later runs of the process
	size   int64 // of all its files
}

// Trim trims the logs if the sandbox, which uses used bytes, is close to its limit. It returns how
// many of those bytes it has freed, and how many remain in logs, also after an error. If other files
// exceed the limit by themselves, it keeps the logs, which may explain why.
//
// The newest file of a log is only rotated, and cut by the next call. That gives the programs that
// follow it time to move on to the new file.
//
// Changing a file in place would make its readers lose or repeat lines, and punching holes would not
// leave plain text. The copy must fit the limit, so most of a large file goes at once, and a burst can
// exceed the limit for two measurements.
func (t *LogTrimmer) Trim(used, limit int64) (freed, remaining int64, err error) {
	logs, before := t.findLogs()
	remaining = min(before, used) // the logs may have grown since the measurement
	free := limit - (used - remaining)
	space := max(free, t.MinKeep*100/keepPercent)
	if free < 0 || before <= space/100*trimPercent {
		return 0, remaining, nil
	}
	available, spaceErr := disk.ReadSpace(t.Dir.Sandbox())
	t.spaceIsScarce = spaceErr == nil && available.Free < limit
	urgent := before > space/100*urgentPercent
	// A file is cut by copying its end, which should fit the limit and leave space for the task.
	maxCopy := max((limit-used)/2, t.MinKeep, maxInMemory)

	// Later runs come first. Logs of the same age get equal shares, and pass on what they do not need.
	slices.SortFunc(logs, func(a, b runLog) int { return cmp.Or(a.age-b.age, cmp.Compare(a.size, b.size)) })
	peers := make(map[int]int64)
	for _, l := range logs {
		peers[l.age]++
	}
	left := space * keepPercent / 100
	for _, l := range logs {
		share := min(l.size, left/peers[l.age])
		left -= share
		peers[l.age]--
		if keep := max(share, minKeep); keep < l.size {
			if trimErr := t.trimLog(l, keep, maxCopy, urgent); trimErr != nil {
				err = errors.Join(err, fmt.Errorf("trim the %s of %s: %w", l.stream, l.run, trimErr))
			}
		}
	}
	_, after := t.findLogs()
	freed = max(0, remaining-after)
	return freed, remaining - freed, err
}

// findLogs returns the logs of all runs of the processes, and the bytes that they use on disk.
// Whatever it cannot read counts as other files.
func (t *LogTrimmer) findLogs() (logs []runLog, used int64) {
	for _, process := range t.Processes {
		entries, _ := os.ReadDir(filepath.Join(t.Dir.Runs(), process)) // missing before the first run
		var runs []int
		for _, e := range entries {
			if n, err := strconv.Atoi(e.Name()); err == nil {
				runs = append(runs, n)
			}
		}
		for _, n := range runs {
			run := task.RunID{Process: process, Run: n}
			dir, err := safefile.OpenDir(string(t.Dir), t.Dir.Logs(run))
			if err != nil {
				continue
			}
			for stream, files := range listLogFiles(dir) {
				l := runLog{run: run, stream: stream, age: slices.Max(runs) - n}
				for _, f := range files {
					l.size += f.size
					used += f.used
				}
				logs = append(logs, l)
			}
			dir.Close()
		}
	}
	return logs, used
}

// trimLog discards all but the last keep bytes of a log.
func (t *LogTrimmer) trimLog(l runLog, keep, maxCopy int64, urgent bool) error {
	dir, err := safefile.OpenDir(string(t.Dir), t.Dir.Logs(l.run))
	if err != nil {
		return err
	}
	defer dir.Close()
	files := listLogFiles(dir)[l.stream]
	if len(files) == 0 || files[0].number > 0 || files[0].fits(keep) {
		return t.keepEnd(dir, files, keep, maxCopy)
	}
	if err := t.keepEnd(dir, files[1:], 0, 0); err != nil { // before the rotation renames them
		return err
	}
	switch err := t.Rotate(l.run, l.stream, urgent); {
	case errors.Is(err, fs.ErrClosed):
		return rotateClosed(dir, l.stream)
	case errors.Is(err, errors.ErrUnsupported):
		if files[0].fits(2 * keep) { // emptying it may lose lines, and the shim may yet rotate it by size
			return nil
		}
		return t.keepEnd(dir, files, keep, maxCopy)
	default:
		return err
	}
}
