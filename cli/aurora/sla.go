package aurora

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
)

func (p *program) addSLAVerbs() {
	noun := p.addNoun("sla")
	var durations, percentiles string
	flags := p.addAuroraVerb(noun, "get-task-up-count KEY", func(ctx context.Context, args arguments) error {
		return p.printUptimes(ctx, args.key, durations, formatUpCounts)
	})
	for _, name := range []string{"durations", "duration"} {
		flags.StringVar(&durations, name, "1m,10m,1h,12h,7d", "")
	}
	flags = p.addAuroraVerb(noun, "get-job-uptime KEY", func(ctx context.Context, args arguments) error {
		return p.printUptimes(ctx, args.key, percentiles, formatUptimes)
	})
	flags.StringVar(&percentiles, "percentiles", "99,95,90,85,75,60,50,30,10", "")
}

// printUptimes prints a report about the uptimes of a job's running instances. values is the
// comma-separated value of the verb's flag.
func (p *program) printUptimes(ctx context.Context, key, values string, formatReport func([]time.Duration, string) (string, error)) error {
	return p.forEachJob(ctx, key, func(t target) error {
		status, err := t.client.JobStatus(ctx, t.Key)
		if client.IsNotFound(err) { // for Aurora, a job without tasks
			t.streams.Logf("%v", err)
			status = &v1.JobStatus{}
		} else if err != nil {
			return err
		}
		var uptimes []time.Duration
		for _, i := range status.Each {
			if i.Task != nil && i.Task.Status == v1.TaskRunning {
				uptimes = append(uptimes, time.Since(i.Task.Since))
			}
		}
		report, err := formatReport(uptimes, values)
		if err != nil {
			return err
		}
		return p.IO.Printf("%s", report)
	})
}

// formatUpCounts reports, in ascending order of durations such as 1d12h, the percentage of
// instances that have been up for that long.
func formatUpCounts(uptimes []time.Duration, durations string) (string, error) {
	var thresholds []time.Duration
	for value := range strings.SplitSeq(durations, ",") {
		days, rest, found := strings.Cut(value, "d")
		if !found {
			days, rest = "0", value
		}
		n, daysErr := strconv.ParseUint(days, 10, 16)
		threshold, err := time.ParseDuration("0s" + rest)
		if daysErr != nil || err != nil {
			return "", jobutil.UsageErrorf("invalid value %s for --durations: expected a duration (examples: 1d12h, 10m)", task.Quote(value))
		}
		thresholds = append(thresholds, threshold+time.Duration(n)*day)
	}
	slices.Sort(thresholds)
	var b strings.Builder
	for _, threshold := range thresholds {
		up := slices.DeleteFunc(slices.Clone(uptimes), func(d time.Duration) bool { return d < threshold })
		fmt.Fprintf(&b, "%s\t- %.2f %%\n", formatAmount(threshold), 100*float64(len(up))/float64(max(1, len(uptimes))))
	}
	return b.String(), nil
}

const day = 24 * time.Hour

// formatAmount formats a duration as Aurora does, in the largest unit that divides it.
func formatAmount(d time.Duration) string {
	switch {
	case d == 0 || d%time.Minute != 0:
		return strconv.FormatFloat(d.Seconds(), 'f', -1, 64) + " secs"
	case d%time.Hour != 0:
		return fmt.Sprintf("%d mins", d/time.Minute)
	case d%day != 0:
		return fmt.Sprintf("%d hrs", d/time.Hour)
	}
	return fmt.Sprintf("%d days", d/day)
}

// formatUptimes reports, in descending order of percentiles, how long that percentage of instances
// has been up.
func formatUptimes(uptimes []time.Duration, percentiles string) (string, error) {
	var percents []float64
	for value := range strings.SplitSeq(percentiles, ",") {
		percent, err := strconv.ParseFloat(value, 64)
		if err != nil || !(percent > 0 && percent < 100) {
			return "", jobutil.UsageErrorf("invalid value %s for --percentiles: expected a number between 0 and 100", task.Quote(value))
		}
		percents = append(percents, percent)
	}
	slices.Sort(percents)
	sorted := slices.Sorted(slices.Values(uptimes))
	var b strings.Builder
	for _, percent := range slices.Backward(percents) {
		seconds := "0"
		if n := len(sorted); n > 0 {
			seconds = fmt.Sprintf("%d.0", sorted[max(0, n-1-int(percent*float64(n)/100))]/time.Second)
		}
		label := strconv.FormatFloat(percent, 'f', -1, 64)
		if !strings.Contains(label, ".") {
			label += ".0"
		}
		fmt.Fprintf(&b, "%s percentile\t- %s seconds\n", label, seconds)
	}
	return b.String(), nil
}
