package daemon

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/program"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/store"
)

const recoverHelp = `Write a backup from the directory of a stopped scheduler, if the cluster has lost its
majority or panics while applying its log. Events that cause a panic are omitted and listed,
timers that cause one are canceled, and everything else is kept. The directory is not modified.

Run this on the node with the newest log, or on one that reported the panic, with the same
version of the program. Then restore FILE into an empty cluster with "dewar cluster restore".`

func recoverCommand() *cobra.Command {
	var dir string
	var without []string
	c := &cobra.Command{
		Use:   "recover --dir DIR FILE",
		Short: "Write a backup from the directory of a stopped scheduler",
		Long:  recoverHelp,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 || dir == "" {
				return program.UsageError(errors.New("recover requires --dir and the FILE to write"))
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			return runRecover(c.OutOrStdout(), dir, args[0], without)
		},
	}
	c.Flags().StringVar(&dir, "dir", "", "read the stopped scheduler's state from `DIR`")
	c.Flags().StringArrayVar(&without, "without-job", nil, "also omit the job with this `KEY`; its tasks are killed after the restore; can be repeated")
	return c
}

func runRecover(out io.Writer, dir, path string, without []string) error {
	if isInside(dir, path) {
		return program.UsageError(fmt.Errorf("%s is inside the scheduler's directory; write the backup elsewhere", path))
	}
	if _, err := os.Lstat(path); err == nil {
		return program.UsageError(fmt.Errorf("%s already exists; specify a different file", path))
	}
	var keys []fsm.Key
	for _, key := range without {
		keys = append(keys, fsm.Key(key))
	}
	recovery, err := store.Recover(dir, keys)
	if err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600) // jobs may contain secrets
	if err != nil {
		return fmt.Errorf("write the backup: %w", err)
	}
	if err := errors.Join(recovery.WriteBackup(file), file.Sync(), file.Close()); err != nil {
		return errors.Join(fmt.Errorf("write the backup: %w", err), os.Remove(path))
	}
	_, err = io.WriteString(out, recoveryReport(recovery, path, without))
	return err
}

// isInside reports whether the file at path would be created in dir or below it.
func isInside(dir, path string) bool {
	want, err := os.Stat(dir)
	if err != nil {
		return false
	}
	var previous os.FileInfo
	for parent := filepath.Dir(path); ; parent += "/.." { // not Join: the kernel must resolve symbolic links
		info, err := os.Stat(parent)
		if err != nil || os.SameFile(info, previous) {
			return false
		}
		if os.SameFile(info, want) {
			return true
		}
		previous = info
	}
}

// recoveryReport describes what the backup lacks, and what to do next.
func recoveryReport(r *store.Recovery, path string, without []string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "wrote %s: %s and %s; the last entry (number %d) is from %s\n", path,
		text.Count(len(r.State.Jobs), "job"), text.Count(len(r.State.Tasks), "task"), r.Index, r.State.Now.Format(time.RFC3339))
	for _, p := range r.Skipped {
		fmt.Fprintf(&b, "  omitted: %s: %v\n", p.Describe(), p.Value)
	}
	for _, p := range r.Canceled {
		fmt.Fprintf(&b, "  canceled: the timer of task %s (%s, instance %s): %v\n", p.Timer.ID, p.Timer.Status, p.Timer.Slot(), p.Value)
	}
	for _, key := range without {
		fmt.Fprintf(&b, "  omitted: job %s; its tasks will be killed\n", key)
	}
	if r.Later > 0 {
		fmt.Fprintf(&b, "  kept:     %s after the first panic\n", text.Count(r.Later, "event"))
	}
	if len(r.Canceled) > 0 {
		b.WriteString("A task whose timer was canceled no longer times out. Restart its instance if it is stuck.\n")
	}
	if len(r.Skipped)+len(r.Canceled) == 0 {
		b.WriteString("This node may lack the last changes; if others have survived, use the one with the latest entry.\n" +
			"Nothing in this log panics. If this node reported a panic, just start it again; if another did, use its directory.\n")
	}
	if r.UnknownLaunches > 0 {
		fmt.Fprintf(&b, "warning: the backup lacks %s launched after the panicking event, and a restore kills such tasks.\n"+
			"Another version applied that event without a panic: go back to that version instead.\n", text.Count(r.UnknownLaunches, "task"))
	}
	if p := r.Upcoming; p != nil && p.Timer != nil {
		fmt.Fprintf(&b, "warning: a timer of job %s will panic after the restore (%v); consider --without-job %[1]s\n", p.Timer.Job, p.Value)
	} else if p != nil {
		fmt.Fprintf(&b, "warning: this version will panic again after the restore (%v); install a different version first\n", p.Value)
	}
	fmt.Fprintf(&b, nextSteps, text.ShellQuote(path))
	if len(r.Skipped)+len(r.Canceled) > 0 {
		b.WriteString("If the same job causes another panic, recover again with --without-job KEY.\n")
	}
	return b.String()
}

const nextSteps = `
Next steps (tasks keep running meanwhile):
  1. On every node, stop dewar-scheduler and move its directory aside.
  2. Start all nodes with the same join list, or one node without join.
  3. Run: dewar cluster restore %s
  4. Start any other nodes, with join.
`

// explainPanic adds the recovery command to err if applying the log has panicked. The first
// panic is worth one restart, because only the leader runs some of the code.
func explainPanic(err error, s *store.Store, dir string) error {
	p, ok := errors.AsType[*store.PanicError](s.Err())
	if !ok {
		return err
	}
	advice, status := "this is a bug in Dewar, and it may recur at the next start", program.ExitSystem
	if s.Replayed(p.Index) {
		advice, status = "this is a bug in Dewar, and it recurs at every start", program.ExitUsage
	}
	executable, pathErr := os.Executable()
	if pathErr != nil {
		executable = "dewar-scheduler"
	}
	if absolute, err := filepath.Abs(dir); err == nil {
		dir = absolute
	}
	err = fmt.Errorf("%w\n%s. Tasks keep running. To write a backup without the event, stop this scheduler and run:\n    %s recover --dir %s recovered-%d.jsonl",
		p, advice, text.ShellQuote(executable), text.ShellQuote(dir), p.Index)
	return &program.ExitError{Status: status, Err: err}
}
