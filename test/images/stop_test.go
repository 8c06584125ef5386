package images

import (
	"fmt"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/registry"
)

// stopScripts are the commands of the tasks. A worker finishes its job only on the signal in its argument.
// pool stops its worker itself, and wrapper dies of the stop signal. The worker of background ignores
// SIGINT, like any background job of a shell.
const stopScripts = `files:
  - {path: worker, content: 'trap "sleep 0.2; echo finished; exit" $1; echo started; while :; do sleep 0.1; done'}
  - {path: pool, content: 'trap "kill -USR1 \$w; wait \$w; exit" TERM; sh worker USR1 & w=$!; wait'}
  - {path: wrapper, content: 'sh worker $1; echo not reached'}
  - {path: background, content: 'trap exit INT; sh worker TERM & wait'}
`

// An image's command alone gets the stop signal, as under Docker. What it leaves behind gets the signal next.
func TestStopReachesImageCommandFirst(t *testing.T) {
	requireImages(t)
	r := registry.Start(t)
	r.PushLayers("app", registry.Config{StopSignal: "SIGUSR2"}, busyboxLayer(t))
	image := r.Host + "/app"
	forEachMode(t, []mode{asRoot, asOrdinary}, func(t *testing.T, f *fixture) {
		for i, c := range []struct {
			isolation, process string
			finishes           bool
		}{
			{"", "argv: [sh, pool], stop_signal: TERM", true},
			{"", "argv: [sh, pool], stop_signal: TERM, stop_to: group", false},
			{"", "cmdline: exec sh pool, stop_signal: TERM", false},
			{"", "argv: [sh, wrapper, TERM], stop_signal: TERM", true},
			{"", "argv: [sh, wrapper, USR2]", true},
			{"", "argv: [sh, background], stop_signal: INT, stop_to: main", true},
			{"pid: host", "argv: [sh, wrapper, USR2]", true},
		} {
			if f.ordinary && c.isolation != "" { // it could not mount /proc
				continue
			}
			id := fmt.Sprint("task", i)
			const format = "image: %s\ncwd: '{{task.sandbox}}'\nisolation: {%s}\nprocesses: [{name: app, %s}]\n"
			f.start(id, stopScripts+fmt.Sprintf(format, image, c.isolation, c.process))
			f.waitForOutput(id, "app")
			f.dewar("stop", id)
			if output := f.waitForOutput(id, "app"); strings.Contains(output, "finished") != c.finishes {
				t.Errorf("%s, %s: the worker printed %q; want its job finished: %t", c.process, c.isolation, output, c.finishes)
			}
		}
	})
}
