package aurora

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/job"
	"github.com/dewarhq/dewar/cli/jobutil"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/jobs"
)

func (p *program) addJobVerbs() {
	noun := p.addNoun("job")
	p.addJobCreate(noun)
	p.addJobAdd(noun)
	p.addJobDiff(noun)
	p.addJobInspect(noun)
	p.addJobKill(noun, "kill KEY/INSTANCES")
	p.addJobKill(noun, "killall KEY")
	p.addJobRestart(noun)
	p.addAuroraVerb(noun, "list PATTERN", p.runJobList)
	p.addJobStatus(noun)
	p.addAuroraVerb(noun, "open PATTERN", func(ctx context.Context, args arguments) error {
		return job.RunOpen(ctx, &job.OpenOptions{IO: p.IO, Client: p.newClient, Loader: p.loader, Getenv: p.Getenv, Arg: args.key})
	})
}

// waitUntil is the value of --wait-until.
type waitUntil string

func (w *waitUntil) addFlag(flags *pflag.FlagSet) {
	flags.Func("wait-until", "", func(status string) error {
		if status != v1.TaskPending && status != v1.TaskRunning && status != v1.TaskFinished {
			return errors.New("expected PENDING, RUNNING or FINISHED")
		}
		*w = waitUntil(status)
		return nil
	})
}

// waitForStatus waits until instances, or all if there are none, have reached status.
func (t target) waitForStatus(ctx context.Context, status waitUntil, instances []int) error {
	goal, ok := map[waitUntil]jobs.Goal{v1.TaskRunning: jobs.Up, v1.TaskFinished: jobs.Terminated}[status]
	if !ok {
		return nil
	}
	return t.waitFor(ctx, goal, instances)
}

func (p *program) addJobCreate(noun *cobra.Command) {
	var until waitUntil
	until.addFlag(p.addAuroraVerb(noun, "create KEY FILE", func(ctx context.Context, args arguments) error {
		p.rejectedStatus = exitCommandFailure
		spec, t, err := p.loadNonCronJob(ctx, args)
		if err != nil {
			return err
		}
		if err := t.report(t.client.CreateJob(ctx, spec)); err != nil {
			return err
		}
		return t.waitForStatus(ctx, until, nil)
	}))
}

func (p *program) addJobAdd(noun *cobra.Command) {
	var until waitUntil
	until.addFlag(p.addAuroraVerb(noun, "add KEY/INSTANCES COUNT", func(ctx context.Context, args arguments) error {
		count, err := strconv.Atoi(args.rest[0])
		if err != nil || count < 1 || count > task.MaxInstances {
			return jobutil.UsageErrorf("invalid instance count %s: expected 1 to %d", task.Quote(args.rest[0]), task.MaxInstances)
		}
		return p.forEachJob(ctx, args.key, func(t target) error {
			added, err := t.addInstances(ctx, count)
			if err != nil {
				return err
			}
			if p.verbose { // Heron reads the new instance numbers from this line
				p.IO.Logf("DEBUG] Querying instance statuses: %s", strings.ReplaceAll(fmt.Sprint(added), " ", ", "))
			}
			return t.waitForStatus(ctx, until, added)
		})
	}))
}

// addInstances adds count instances after the last active one, and returns their numbers.
func (t target) addInstances(ctx context.Context, count int) ([]int, error) {
	status, err := t.client.JobStatus(ctx, t.Key)
	if err != nil {
		return nil, err
	}
	size := len(status.Each)
	if len(t.Instances) != 1 || t.Instances[0] >= size || status.Each[t.Instances[0]].Wanted != v1.InstanceRunning {
		return nil, jobutil.UsageErrorf("specify exactly one active instance of %s to use as the template for the new ones", t.Key)
	}
	next := size
	for status.Each[next-1].Wanted != v1.InstanceRunning {
		next--
	}
	if next < size { // the numbers of trailing killed instances are reused
		if err := t.report(t.client.ScaleJob(ctx, t.Key, next)); err != nil {
			return nil, err
		}
	}
	added := make([]int, count)
	for i := range added {
		added[i] = next + i
	}
	return added, t.report(t.client.ScaleJob(ctx, t.Key, next+count))
}

func (p *program) addJobDiff(noun *cobra.Command) {
	flags := p.addAuroraVerb(noun, "diff KEY[/INSTANCES] FILE", func(ctx context.Context, args arguments) error {
		spec, t, err := p.loadJob(ctx, args)
		if err != nil {
			return err
		}
		diff, err := t.client.DiffJob(ctx, spec)
		if err != nil {
			return err
		}
		return p.IO.Printf("%s", formatJobDiff(diff)) // for aurora, a difference is not a failure
	})
	flags.Func("from", "", unsupported("a file is always compared with the job that it defines"))
}

func (p *program) addJobInspect(noun *cobra.Command) {
	var asJSON bool
	flags := p.addAuroraVerb(noun, "inspect KEY FILE", func(_ context.Context, args arguments) error {
		selection, err := p.loader.Select(args.rest[0], []string{args.fullKey})
		if err != nil {
			return err
		}
		specs := selection.Printable
		if !asJSON {
			return cmdutil.PrintYAML(p.IO, jobutil.JobFile{Jobs: specs})
		}
		// Aurora prints the job alone. enable_hooks identifies that format when it is read again.
		return p.IO.PrintJSON(struct {
			*task.Job
			Hooks bool `json:"enable_hooks"`
		}{Job: specs[0]})
	})
	addJSONFlag(flags, &asJSON)
	ignoreSwitches(flags, "raw", "local")
}

// runJobList prints the keys of active jobs, in the form that other verbs accept.
func (p *program) runJobList(ctx context.Context, args arguments) error {
	_, matches, err := p.listJobs(ctx, args.key)
	if err != nil {
		return err
	}
	for _, j := range matches {
		if (j.Cron == "" || j.CronHeld == v1.CronKilled) && !job.HasActiveTasks(j.Tasks) {
			continue
		}
		if err := p.IO.Printf("%s/%s\n", p.cluster, j.Key); err != nil {
			return err
		}
	}
	return nil
}

func (p *program) addJobStatus(noun *cobra.Command) {
	var asJSON bool
	flags := p.addAuroraVerb(noun, "status PATTERN", func(ctx context.Context, args arguments) error {
		p.rejectedStatus = exitInvalidParameter
		if asJSON {
			return p.printJobStatusJSON(ctx, args.key)
		}
		printer := jobutil.Printer{IO: p.IO}
		return p.forEachJob(ctx, args.key, func(t target) error {
			status, err := t.client.JobStatus(ctx, t.Key)
			if err != nil {
				return err
			}
			return printer.Print(status, formatJobStatus(status, time.Now()))
		})
	})
	addJSONFlag(flags, &asJSON)
}

func (p *program) printJobStatusJSON(ctx context.Context, pattern string) error {
	c, matches, err := p.listJobs(ctx, pattern)
	if err != nil {
		return err
	}
	if len(matches) == 0 { // as in Aurora, the command succeeds
		return p.IO.PrintJSON(map[string]string{"error": "No matching jobs found"})
	}
	var statuses []any
	for _, j := range matches {
		tasks, err := c.JobHistory(ctx, j.Key, client.AllInstances)
		if err != nil {
			return err
		}
		statuses = append(statuses, jobStatusJSON(p.cluster, j.Key, tasks))
	}
	return p.IO.PrintJSON(statuses)
}

func (p *program) addConfigVerbs() {
	p.addAuroraVerb(p.addNoun("config"), "list FILE", func(_ context.Context, args arguments) error {
		keys, err := p.loader.Keys(args.rest[0])
		if err != nil {
			return err
		}
		return p.IO.Printf("jobs=[%s]\n", strings.Join(keys, ", "))
	})
}

func (p *program) addQuotaVerbs() {
	var asJSON bool
	flags := p.addAuroraVerb(p.addNoun("quota"), "get CLUSTER/ROLE", func(ctx context.Context, args arguments) error {
		c, err := p.newClient()
		if err != nil {
			return err
		}
		quotas, err := c.ListQuotas(ctx, args.key)
		if err != nil {
			return err
		}
		printer := jobutil.Printer{IO: p.IO, JSON: asJSON}
		return printer.Print(v1.Quotas{Quotas: quotas}, formatQuotas(quotas))
	})
	addJSONFlag(flags, &asJSON)
}
