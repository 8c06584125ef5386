package main

import "fmt"

// target is the performance target for one of Dewar's rows.
type target struct {
	limit  float64 // maximum value in the row's unit; 0 with ratio
	least  float64
	ratio  float64 // maximum multiple of the value of the row named in than
	than   string
	zero   bool // the value must be 0
	view   bool // only if these cgroups are available
	thermo string
}

// targets are sorted by measurement and row, with the numbers of Thermos.
var targets = map[string]map[string]target{
	"start, first exec":                   {dewarRow: {limit: 40, thermo: "240"}},
	"100 × true in sequence":              {cgroupRow: {ratio: 1.5, than: "bash", thermo: "69000"}},
	"50 × true in parallel":               {cgroupRow: {ratio: 2, than: "bash", thermo: "3500"}},
	"1,000 processes, max_concurrency 64": {dewarRow: {least: 400}},
	"memory, 1 sleeping process":          {dewarRow: {limit: 12, thermo: "31"}, "shim": {limit: 2.2}, "shim, own": {limit: 0.8}},
	"memory, 10 sleeping processes":       {dewarRow: {limit: 12, thermo: "68"}, "shim": {limit: 2.2}, "shim, own": {limit: 0.8}},
	"memory, 50 sleeping processes":       {dewarRow: {limit: 14, thermo: "230"}, "shim": {limit: 2.2}, "shim, own": {limit: 1.2}},
	"idle, 50 sleeping processes": {
		"dewar, CPU over 30 s":                 {zero: true, thermo: "60"},
		"shim, context switches in 10 s":       {zero: true},
		"supervisor, context switches in 10 s": {limit: 1},
	},
	thousandChecks: {
		dewarRow: {ratio: 2, than: bareCalls}, ofACore: {limit: 20}, "dewar, memory": {limit: 20},
		lateness: {limit: 20}, openFiles: {limit: 1},
	},
	runOne:        {cgroupRow: {ratio: 0.5, than: runcRow}},
	runContainer:  {cgroupRow: {ratio: 1, than: runcRow}},
	printLogs:     {dewarRow: {ratio: 2, than: sedRow}},
	searchLogs:    {dewarRow: {ratio: 3, than: grepRow}},
	jobLogs:       {firstLineRow: {limit: 1000}, followersRow: {limit: 100}},
	listTasks:     {dewarRow: {limit: 100}},
	scrapeTasks:   {dewarRow: {limit: 300}},
	underMesos:    {dewarRow: {limit: 30}, cgroupLaunchRow: {limit: 30, view: true}},
	oneExecutor:   {dewarRow: {limit: 16}, "dewar, own": {limit: 5}},
	idleExecutors: {allOfACore: {limit: 0.5}},
	// A cold start with v1 may take as long as the kernel needs: 8 to 12 ms before
	// Linux 5.5.
	inAGroup:   cgroupTargets(1, "hybrid, warm", "v1, warm", "v2, warm", "v2, cold", "v2"+unlimited+", warm", "v2"+unlimited+", cold"),
	usageOf:    cgroupTargets(5, "hybrid", "v1", "v2", "v2"+unlimited),
	killFew:    cgroupTargets(100, "hybrid", "v1", "v2", "v2"+unlimited),
	killMany:   cgroupTargets(2000, "hybrid", "v1", "v2", "v2"+unlimited),
	reopenName: {dewarRow: {limit: 300, thermo: "3500 for 10,000"}},
	"recovering 200 live processes after a supervisor crash": {dewarRow: {limit: 250}},
}

// cgroupTargets returns the targets for those of these rows that can be measured.
// Emulated rows have none, since they depend on the speed of the host.
func cgroupTargets(limit float64, rows ...string) map[string]target {
	all := map[string]target{}
	for _, row := range rows {
		all[row] = target{limit: limit, view: true}
	}
	return all
}

// These rows depend on the load of the host: the delay of checks, and the number of
// descriptors that are open meanwhile.
const (
	lateness  = "dewar, p99 of lateness"
	openFiles = "dewar, descriptors"
)

// dewarRow is the row for Dewar as a whole.
const dewarRow = "dewar"

// isBaseline reports whether a target of the same measurement is relative to row.
func isBaseline(row Row) bool {
	for _, t := range targets[row.Work] {
		if t.than == row.By {
			return true
		}
	}
	return false
}

// checkTarget returns the target for a row and whether it was met. medians are those
// of the same measurement.
func checkTarget(work, by string, median float64, medians map[string]float64) (goal string, kept *bool, thermos string) {
	p, ok := targets[work][by]
	if !ok {
		return "", nil, ""
	}
	var met bool
	switch {
	case p.zero:
		goal, met = "0", median == 0
	case p.least > 0:
		goal, met = fmt.Sprintf("≥ %g", p.least), median >= p.least
	case p.ratio > 0:
		base, ok := medians[p.than]
		goal = fmt.Sprintf("≤ %g × %s", p.ratio, p.than)
		if !ok {
			return goal, nil, p.thermo
		}
		met = median <= p.ratio*base
	default:
		goal, met = fmt.Sprintf("≤ %g", p.limit), median <= p.limit
	}
	return goal, &met, p.thermo
}
