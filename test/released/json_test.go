package released

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/programs"
)

func TestJSONOnHost(t *testing.T) {
	compareJSON(t, startHost, []string{
		"run --detach --wait --task web --bind version=1 jobs.yaml",
		"run --task migrate --bind version=broken jobs.yaml",
		"status", "status web", "status migrate", "why web", "why migrate", "read migrate", "graph web", "top web",
		"restart web server", "signal web server CONT", "pause web", "unpause web",
		"run --detach --replace --atomic --task web --bind version=broken jobs.yaml",
		"history web", "upgrade web", "stop web", "wait web", "start web",
		"validate --bind version=1 jobs.yaml", "gc --dry-run --max-age 1ns", "doctor", "version",
	})
}

func TestJSONOnCluster(t *testing.T) {
	compareJSON(t, startCluster, []string{
		"job run --atomic jobs.yaml --bind version=1",
		"job diff jobs.yaml --bind version=2",
		"job update --wait jobs.yaml --bind version=2 www/prod/web",
		"job list", "job status www/prod/web", "job why www/prod/web", "job inspect www/prod/web",
		"job history www/prod/web", "job revisions www/prod/web", "update list", "update status www/prod/web",
		"job scale --wait www/prod/web 1", "job restart --wait www/prod/web", "job stop --wait www/prod/api",
		"cron start --wait www/batch/report", "cron list", "cron next www/batch/report", "cron history www/batch/report",
		"quota set www --cpu 1 --ram 1GB --disk 1GB", "quota get www",
		"cluster status", "cluster agents", "cluster peers status",
	})
}

// compareJSON runs each command with --json in both versions, and compares the keys and their types.
//
// Some keys depend on timing, such as those that are omitted while they are zero. A change therefore
// counts only if it occurs in several attempts in a row.
func compareJSON(t *testing.T, start func(*testing.T, string) system, commands []string) {
	const attempts = 3
	r := loadRelease(t)
	t.Parallel()
	findChanges := func() []change {
		old := collectShapes(t, start(t, r.AllPrograms(t)), commands)
		current := collectShapes(t, start(t, programs.Dir(t)), commands)
		var changes []change
		for i, command := range commands {
			if old[i] == nil {
				t.Fatalf("the release prints no JSON for %q", command)
			}
			changes = append(changes, compareValues(command, old[i], current[i])...)
		}
		return r.withoutStep(r.shown(changes))
	}
	changes := findChanges()
	for n := 1; n < attempts && len(changes) > 0; n++ {
		again := findChanges()
		changes = slices.DeleteFunc(changes, func(c change) bool { return !slices.Contains(again, c) })
	}
	r.requireSteps(t, changes)
}

// collectShapes returns, for each command, the merged shape of the values that it prints. It stops the system.
func collectShapes(t *testing.T, sys system, commands []string) []any {
	defer sys.stop()
	shapes := make([]any, len(commands))
	for i, command := range commands {
		output := sys.stdout(append(strings.Fields(command), "--json")...)
		for decoder := json.NewDecoder(strings.NewReader(output)); ; {
			var value any
			err := decoder.Decode(&value)
			if errors.Is(err, io.EOF) {
				break
			}
			if err != nil {
				t.Fatalf("dewar %s: %v in\n%s", command, err, output)
			}
			shapes[i] = mergeShape(shapes[i], value)
		}
		sys.settle()
	}
	return shapes
}

// mergeShape adds a JSON value to a shape, which may be nil. The shape of a scalar is its type, that of
// an object has the shape of each key, and that of a list holds the merged shape of all elements.
func mergeShape(shape, value any) any {
	switch value := value.(type) {
	case nil:
		return shape
	case object:
		merged, ok := shape.(object)
		if !ok {
			merged = object{}
		}
		for key, member := range value {
			merged[key] = mergeShape(merged[key], member)
		}
		return merged
	case []any:
		merged, ok := shape.([]any)
		if !ok {
			merged = []any{nil}
		}
		for _, elem := range value {
			merged[0] = mergeShape(merged[0], elem)
		}
		return merged
	}
	return fmt.Sprintf("%T", value)
}
