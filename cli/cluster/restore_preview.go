package cluster

import (
	"context"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/format"
)

// restorePreview is what a restore would destroy.
type restorePreview struct {
	path   string
	backup *backupSummary

	currentJobs  int // on the scheduler
	currentTasks int

	// Rows of tables, without their headers.
	removedJobs  format.Table
	revertedJobs format.Table
	killedTasks  format.Table
}

// previewRestore compares the backup in r, which was opened from path, with the scheduler's state.
func previewRestore(ctx context.Context, c *client.Client, path string, r io.Reader) (*restorePreview, error) {
	backup, err := summarizeBackup(r)
	if err != nil {
		return nil, jobutil.UsageErrorf("read backup: %w", err)
	}
	jobs, err := c.ListJobs(ctx, "")
	if err != nil {
		return nil, err
	}
	tasks, err := c.ListTasks(ctx, client.TaskFilter{Limit: math.MaxInt32})
	if err != nil {
		return nil, err
	}
	p := &restorePreview{path: path, backup: backup, currentJobs: len(jobs), currentTasks: len(tasks)}
	for _, j := range jobs {
		switch revision, found := backup.revisions[j.Key]; {
		case !found:
			p.removedJobs = append(p.removedJobs, []string{j.Key, j.State})
		case revision != j.Revision:
			p.revertedJobs = append(p.revertedJobs, []string{j.Key, strconv.Itoa(j.Revision), strconv.Itoa(revision)})
		}
	}
	for _, t := range tasks {
		if isRunning(t.Status) && !backup.running[t.ID] {
			p.killedTasks = append(p.killedTasks, []string{t.Job + "/" + strconv.Itoa(t.Instance), t.Status, t.Host, t.ID})
		}
	}
	return p, nil
}

func (p *restorePreview) String() string {
	var b strings.Builder
	printTable := func(title, noun string, rows format.Table, header ...string) {
		if len(rows) > 0 {
			fmt.Fprintf(&b, title+":\n\n%s\n", text.Count(len(rows), noun), slices.Concat(format.Table{header}, rows))
		}
	}
	fmt.Fprintf(&b, "%s has %s\n", task.Quote(p.path), p.backup)
	printTable("a restore removes %s that the backup lacks", "job", p.removedJobs, "JOB", "STATE")
	printTable("a restore changes the configuration of %s", "job", p.revertedJobs, "JOB", "REVISION", "IN BACKUP")
	printTable("a restore kills %s that the backup lacks", "running task", p.killedTasks, "INSTANCE", "STATUS", "HOST", "TASK")
	switch {
	case p.currentTasks == 0:
		b.WriteString("cannot tell which tasks a restore kills, because the scheduler knows no tasks; any that started after the backup are killed\n")
	case len(p.killedTasks) == 0:
		b.WriteString("the backup has every running task that the scheduler knows\n")
	}
	return b.String()
}

// request returns what the user must confirm, such as "restore the backup and kill 2 tasks".
func (p *restorePreview) request() string {
	actions := []string{"restore the backup"}
	if n := len(p.removedJobs); n > 0 {
		actions = append(actions, "remove "+text.Count(n, "job"))
	}
	if n := len(p.killedTasks); n > 0 {
		actions = append(actions, "kill "+text.Count(n, "task"))
	}
	return strings.Join(actions, " and ")
}
