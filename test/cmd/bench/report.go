package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/dewarhq/dewar/internal/release"
	"github.com/dewarhq/dewar/test/support/hostinfo"
)

// Row is one result: a program, or a part of Dewar, in one measurement.
type Row struct {
	Work     string    `json:"work"`
	By       string    `json:"by"`
	Unit     string    `json:"unit"`
	Values   []float64 `json:"values"`
	Median   float64   `json:"median"`
	P95      float64   `json:"p95"`
	Load     float64   `json:"load"`               // the host's load average at the time
	Version  string    `json:"version"`            // of Dewar
	Mesos    string    `json:"mesos,omitempty"`    // the build of the real Mesos, if one was used
	Measured string    `json:"measured,omitempty"` // date and commit, if they differ from the report's
}

// Report holds the results of one execution.
type Report struct {
	Begun time.Time      `json:"begun"`
	Host  hostinfo.Facts `json:"host"`
	Rows  []Row          `json:"rows"`
}

// add adds the rows of one measurement.
func (r *Report) add(work string, rows []Row) {
	for _, row := range rows {
		row.Work = work
		row.Version = release.Number
		row.Load = hostinfo.LoadAverage()
		row.Median, row.P95 = quantile(row.Values, 0.5), quantile(row.Values, 0.95)
		r.Rows = append(r.Rows, row)
	}
}

// mergePrevious copies the rows of measurements that were not made now from an earlier report.
func (r *Report) mergePrevious(file string) error {
	content, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var old Report
	if err == nil {
		err = json.Unmarshal(content, &old)
	}
	if err != nil {
		return fmt.Errorf("keep what was measured before: %w", err)
	}
	var all []Row
	for _, work := range measurements {
		current := r.rowsOf(work.name)
		all = append(all, current...)
		for _, row := range old.rowsOf(work.name) {
			repeated := slices.ContainsFunc(current, func(other Row) bool { return other.By == row.By })
			if repeated || (len(current) > 0 && !strings.HasSuffix(row.By, mesosColumn)) { // few hosts have a Mesos
				continue
			}
			if row.Measured == "" && len(r.Rows) > 0 {
				row.Measured = old.Begun.Format(time.DateOnly) + ", " + old.Host.Commit
			}
			all = append(all, row)
		}
	}
	if len(r.Rows) == 0 {
		r.Begun, r.Host = old.Begun, old.Host
	}
	r.Rows = all
	return nil
}

func (r *Report) rowsOf(work string) []Row {
	return slices.DeleteFunc(slices.Clone(r.Rows), func(row Row) bool { return row.Work != work })
}

// quantile returns the value below or at which a share q of values lies: the nearest
// rank, but for the median of an even number of values the mean of the middle two.
func quantile(values []float64, q float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	n := len(sorted)
	switch {
	case n == 0:
		return math.NaN()
	case q == 0.5 && n%2 == 0:
		return (sorted[n/2-1] + sorted[n/2]) / 2
	}
	return sorted[max(0, int(math.Ceil(q*float64(n)))-1)]
}

func (r *Report) print(w io.Writer) {
	fmt.Fprintf(w, "%s, %d cores, Linux %s, %s, commit %s; load %.2f before, %.2f after\n\n",
		r.Host.CPU, r.Host.Cores, r.Host.Kernel, r.Host.Go, r.Host.Commit, r.Host.LoadBefore, r.Host.LoadAfter)
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "work\tby\tmedian\tmin\tmax\tunit\tn\tload")
	last := ""
	for _, row := range r.Rows {
		work := row.Work
		if work == last {
			work = ""
		}
		last = row.Work
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\t%s\t%d\t%.1f\n", work, row.By, formatNumber(row.Median),
			formatNumber(quantile(row.Values, 0)), formatNumber(quantile(row.Values, 1)), row.Unit, len(row.Values), row.Load)
	}
	exitOn(t.Flush())
}

// formatNumber formats a number with three significant digits.
func formatNumber(v float64) string {
	switch {
	case v == math.Trunc(v) || math.Abs(v) >= 100:
		return fmt.Sprintf("%.0f", v)
	case math.Abs(v) >= 10:
		return fmt.Sprintf("%.1f", v)
	}
	return strings.TrimSuffix(fmt.Sprintf("%.2f", v), "0")
}

func (r *Report) write(file string) error {
	content, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(file, append(content, '\n'), 0o644)
}
