package cluster

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

var (
	firstSeed    = flag.Uint64("seed", 0, "start with the history of this `seed`")
	historyCount = flag.Int("histories", 0, "run `N` generated histories")
	shrinks      = flag.Bool("shrink", true, "shorten the first history that fails, instead of printing its log")
)

// The numbers of histories in make test, make ci and make check. Each takes up to a second of one core. A soak
// multiplies the last number.
const (
	shortHistories = 4
	ciHistories    = 37
	fullHistories  = 148
)

// TestSimulation runs generated histories with fixed seeds. A seed does not fix the order of goroutines,
// so a violation may not appear in every run.
func TestSimulation(t *testing.T) {
	needs.Smoke(t)
	count := soak.Times(t, fullHistories)
	switch {
	case needs.Short():
		count = shortHistories
	case needs.InCI():
		count = ciHistories
	}
	count = cmp.Or(*historyCount, count)
	var requests sync.Map
	for seed := *firstSeed; seed < *firstSeed+uint64(count); seed++ {
		simulate(t, seed, func(request string) { requests.Store(request, true) })
	}
	if count >= fullHistories && !t.Failed() {
		checkRoutes(t, &requests)
	}
}

// TestFreshSeeds runs new histories for 30 minutes in make soak. It continues after a failure.
func TestFreshSeeds(t *testing.T) {
	needs.Time(t)
	duration := time.Duration(soak.Promised(t, 0, 1800)) * time.Second
	first, count := rand.Uint64N(1<<40), 0
	if duration == 0 { // outside a soak, only one history with a fixed seed
		first = 1
	}
	failed := 0
	for start := time.Now(); count == 0 || time.Since(start) < duration; count++ {
		if !simulate(t, first+uint64(count), nil) {
			failed++
		}
	}
	t.Logf("%d histories ran from seed %d on, and %d failed", count, first, failed)
	soak.Record(t, "random histories of a simulated cluster", count, fmt.Sprintf("%d failed a check", failed))
}

// simulate runs the histories that a seed has in TestSimulation, and reports whether they pass.
func simulate(t *testing.T, seed uint64, sent func(string)) bool {
	passed := runSeed(t, seed, generate(seed), sent)
	switch seed % unplaceableInterval {
	case 0:
		return runSeed(t, seed, generateUnplaceable(seed), sent) && passed
	case 1:
		return runSeed(t, seed, generateTolerant(seed), sent) && passed
	}
	return passed
}

// runSeed runs one history of a seed, and reports whether it passes.
func runSeed(t *testing.T, seed uint64, lines []string, sent func(string)) bool {
	shorten := *shrinks && !t.Failed()
	return t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
		result := runHistory(t, lines, historyOptions{generated: true, sent: sent})
		if result.failure == "" {
			return
		}
		if !*shrinks {
			t.Log(strings.Join(result.log, "\n"))
		}
		if shorten {
			result = shrink(t, lines, result)
		}
		t.Errorf("%s\nRepeat this with -seed %d -histories 1, or save this history in testdata to see its log:\n%s",
			result.failure, seed, strings.Join(result.lines, "\n"))
	})
}

// shrink removes the lines without which a history fails in the same way.
func shrink(t *testing.T, lines []string, result historyResult) historyResult {
	for i := len(lines) - 1; i > 0; i-- {
		shorter := slices.Delete(slices.Clone(lines), i, i+1)
		other := runHistory(t, shorter, historyOptions{generated: true})
		if failureKind(other.failure) == failureKind(result.failure) {
			lines = shorter
			result = other
		}
	}
	return result
}

// failureKind returns a failure without its names and numbers.
func failureKind(failure string) string {
	return regexp.MustCompile(`\S*(www|\d)\S*`).ReplaceAllString(failure, "_")
}

// checkRoutes checks that every route that changes something has accepted a request.
func checkRoutes(t *testing.T, requests *sync.Map) {
	var api struct {
		Paths map[string]map[string]json.RawMessage
	}
	if err := json.Unmarshal([]byte(v1.OpenAPI), &api); err != nil {
		t.Fatal(err)
	}
	exempt := []string{"/logs", "/diff", "/exec", "/keepalive", "/changes", "/finish"} // three change nothing; one_off_test.go and attempts_test.go have the others
	mux, missing := http.NewServeMux(), map[string]bool{}
	for path, methods := range api.Paths {
		for _, method := range []string{"post", "put", "delete"} {
			isExempt := func(suffix string) bool { return strings.HasSuffix(path, suffix) }
			if methods[method] != nil && !slices.ContainsFunc(exempt, isExempt) {
				mux.Handle(strings.ToUpper(method)+" "+path, http.NotFoundHandler())
				missing[strings.ToUpper(method)+" "+path] = true
			}
		}
	}
	for request := range requests.Range {
		method, target, _ := strings.Cut(request.(string), " ")
		_, route := mux.Handler(httptest.NewRequest(method, target, nil))
		delete(missing, route)
	}
	for route := range missing {
		t.Errorf("no history has a successful %s; add it to actionFeatures", route)
	}
}

// TestEveryJobFieldIsGenerated looks for each field of a job and of its policies in the histories.
func TestEveryJobFieldIsGenerated(t *testing.T) {
	var all strings.Builder
	for seed := range uint64(fullHistories) {
		fmt.Fprintln(&all, generate(seed))
	}
	text := strings.ReplaceAll(all.String(), "instances: all", "everywhere: true") + " name: role: environment: task:"
	for _, value := range []any{task.Job{}, task.UpdateConfig{}, task.SLAPolicy{}, task.PartitionPolicy{}, task.RestartBudget{}} {
		for field := range reflect.TypeOf(value).Fields() {
			name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			if name != "-" && !strings.Contains(text, " "+name+":") && !strings.Contains(text, "{"+name+":") {
				t.Errorf("no history sets %s of %T; add it to a feature", name, value)
			}
		}
	}
}
