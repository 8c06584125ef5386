package logs

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/taskdir"
)

var (
	errNegativeLines     = errors.New("--lines must not be negative")
	errRunWithoutProcess = errors.New("--run requires one PROCESS, because each process numbers its own runs")
)

// lineOptions are the flags that "dewar logs" and "dewar job logs" share.
type lineOptions struct {
	follow     bool
	since      string
	until      string
	grep       string
	lines      int
	timestamps bool
	json       bool

	cmd *cobra.Command
}

func (o *lineOptions) addFlags(cmd *cobra.Command, followUsage string) {
	o.cmd = cmd
	flags := cmd.Flags()
	flags.BoolVarP(&o.follow, "follow", "f", false, followUsage)
	flags.StringVar(&o.since, "since", "", "skip lines before `TIME`")
	flags.StringVar(&o.until, "until", "", "skip lines after `TIME`")
	flags.StringVar(&o.grep, "grep", "", "print only lines that match `REGEXP`")
	flags.IntVarP(&o.lines, "lines", "n", 0, "start with the last `N` lines (default: all)")
	flags.BoolVarP(&o.timestamps, "timestamps", "t", false, "prefix each line with its timestamp")
	cmdutil.AddJSONFlag(cmd, &o.json)
}

// selection validates the flags and returns what they select.
func (o *lineOptions) selection(streams *cmdio.IOStreams) (taskdir.LinesOptions, error) {
	selection := taskdir.LinesOptions{Follow: o.follow}
	var errs []error
	if o.cmd.Flags().Changed("lines") {
		selection.Last = &o.lines
	}
	if o.lines < 0 {
		errs = append(errs, errNegativeLines)
	}
	if err := selection.SetSearch(o.grep, false); err != nil {
		errs = append(errs, fmt.Errorf("--grep: %w", err))
	}
	if o.follow && o.until != "" {
		errs = append(errs, errors.New("--until cannot be combined with --follow"))
	}
	for _, value := range []string{o.since, o.until} {
		if seconds, err := strconv.Atoi(value); err == nil && seconds > 0 {
			streams.Logf(`note: %s is read as %d seconds ago; write a time as 03:15 or "2026-12-24 03:15"`, value, seconds)
		}
	}
	var err error
	selection.Since, selection.Until, err = parseTimeRange(o.since, o.until, time.Now())
	return selection, errors.Join(append(errs, err)...)
}

func (o *lineOptions) newPrinter(streams *cmdio.IOStreams) *Printer {
	printer := NewPrinter(streams)
	printer.timestamps = o.timestamps
	printer.json = o.json
	return printer
}
