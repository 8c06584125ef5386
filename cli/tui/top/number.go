package top

import (
	"strconv"

	"github.com/dewarhq/dewar/taskdir/usage"
)

// unknown is shown if the kernel does not report a value, and if there is no limit.
const unknown = "-"

func formatPercent(p float64) string {
	switch {
	case p < 0:
		return unknown
	case p < 100:
		return strconv.FormatFloat(p, 'f', 1, 64)
	}
	return strconv.FormatFloat(p, 'f', 0, 64)
}

// formatSize formats a number of bytes in at most five columns: 0, 512, 1.2K, 340M.
func formatSize(n int64) string {
	if n < 0 {
		return unknown
	}
	v, unit := float64(n), 0
	for v >= 1000 && unit < 5 {
		v, unit = v/1024, unit+1
	}
	if unit == 0 {
		return strconv.FormatInt(n, 10)
	}
	digits := 0
	if v < 9.95 {
		digits = 1
	}
	return strconv.FormatFloat(v, 'f', digits, 64) + " KMGTP"[unit:unit+1]
}

func formatRate(perSecond float64) string { return formatSize(int64(perSecond)) }

func formatPids(f usage.Stats) string {
	text := unknown
	if f.Pids >= 0 {
		text = strconv.FormatInt(f.Pids, 10)
	}
	if f.PidsLimit >= 0 {
		text += "/" + strconv.FormatInt(f.PidsLimit, 10)
	}
	return text
}

func formatFiles(f usage.Stats) string {
	if f.Files.Limit == 0 {
		return unknown
	}
	return strconv.FormatInt(f.Files.Open, 10) + "/" + strconv.FormatInt(f.Files.Limit, 10)
}
