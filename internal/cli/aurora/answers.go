package aurora

import (
	"errors"
	"fmt"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"github.com/dewarhq/dewar/task"
)

// Active reports whether any of a job's tasks, counted by status, has not ended.
func Active(tasks map[string]int) bool {
	for status, n := range tasks {
		if n > 0 && !slices.Contains([]string{"FINISHED", "FAILED", "KILLED", "LOST"}, status) {
			return true
		}
	}
	return false
}

// UpdateStatuses returns the statuses that values of --status stand for.
func UpdateStatuses(given []string) (statuses []string, err error) {
	const (
		paused   = "ROLL_FORWARD_PAUSED ROLL_BACK_PAUSED "
		blocked  = "ROLL_FORWARD_AWAITING_PULSE ROLL_BACK_AWAITING_PULSE "
		failed   = "ERROR FAILED ROLLED_BACK "
		active   = paused + blocked + "ROLLING_FORWARD ROLLING_BACK "
		inactive = failed + "ROLLED_FORWARD ABORTED"
	)
	groups := map[string]string{
		"paused": paused, "blocked": blocked, "failed": failed, "succeeded": "ROLLED_FORWARD",
		"active": active, "inactive": inactive, "all": active + inactive,
	}
	for _, status := range strings.Fields(active + inactive) {
		groups[status] = status
	}
	for _, name := range given {
		if groups[name] == "" {
			return nil, fmt.Errorf("%s is no status of an update: write one, or active, inactive, paused, blocked, failed, succeeded or all", task.Quote(name))
		}
		statuses = append(statuses, strings.Fields(groups[name])...)
	}
	return statuses, nil
}

// UpCount says which share of the instances have been up for a time, such as 1d12h.
func UpCount(uptimes []time.Duration, text string) (string, error) {
	days, rest, found := strings.Cut(text, "d")
	if !found {
		days, rest = "0", text
	}
	n, wrong := strconv.ParseUint(days, 10, 16)
	least, err := time.ParseDuration("0s" + rest)
	if wrong != nil || err != nil {
		return "", errors.New("write a length of time, as 1d12h or 10m")
	}
	least += time.Duration(n) * 24 * time.Hour
	up := slices.DeleteFunc(slices.Clone(uptimes), func(d time.Duration) bool { return d < least })
	return fmt.Sprintf("%s\t- %.2f %%", text, 100*float64(len(up))/float64(max(1, len(uptimes)))), nil
}

// Uptime says for how long a percentage of the instances have been up. It sorts uptimes.
func Uptime(uptimes []time.Duration, text string) (string, error) {
	percent, err := strconv.ParseFloat(text, 64)
	if err != nil || !(percent > 0 && percent < 100) {
		return "", errors.New("write a number between 0 and 100")
	}
	var up time.Duration
	if n := len(uptimes); n > 0 {
		sort.Slice(uptimes, func(a, b int) bool { return uptimes[a] < uptimes[b] })
		up = uptimes[max(0, n-1-int(percent*float64(n)/100))]
	}
	return fmt.Sprintf("%s percentile\t- %d seconds", text, up/time.Second), nil
}
