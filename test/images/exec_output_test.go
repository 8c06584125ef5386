package images

import (
	"strconv"
	"testing"

	"github.com/dewarhq/dewar/test/support/programs"
)

// The command of dewar exec can open /dev/stdout, although the caller's files and pipes keep their owner.
func TestExecOutput(t *testing.T) {
	image := pushSmallImage(t, "web")
	forEachMode(t, []mode{asRoot, forRole, asOrdinary}, func(t *testing.T, f *fixture) {
		f.start("a", "name: t\nimage: "+image+"\nprocesses: [{name: main, argv: [sleep, '1000']}]\n")
		shell := func(script string) string {
			t.Helper()
			const prelude = `umask 077; run() { "$0" exec a -- sh -ec "$1"; }; `
			out, err := f.tryProgram("sh", "-c", prelude+script, programs.Path(t, "dewar"))
			if err != nil {
				t.Fatalf("%s: %v\n%s", script, err, out)
			}
			return out
		}
		caller := shell("id -u")

		shell(`run 'echo 1; echo 2 >/dev/stdout; echo 3 >/dev/stderr' >out 2>err`)
		f.checkEqual("stdout", f.read("out"), "1 2")
		f.checkEqual("stderr", f.read("err"), "3")
		f.checkEqual("the owner of stdout", strconv.Itoa(f.owner("out")), caller)
		f.checkEqual("the owner of stderr", strconv.Itoa(f.owner("err")), caller)
		f.checkEqual("a pipe and its owner", shell(`{ run 'echo 1 >/dev/stdout'; stat -Lc %u /dev/stdout; } | cat`), "1 "+caller)
		f.checkEqual("the order of both streams", shell(`run 'for i in $(seq 500); do echo $i; echo $i >&2; done' >both 2>&1; uniq both | wc -l`), "500")
		f.checkEqual("output for a slow reader", shell(`run 'head -c 100000 /dev/zero' | { sleep 0.3; wc -c; }`), "100000")
		f.checkEqual("the status after the reader has exited", shell(`{ run 'ulimit -t 120; exec yes'; echo $? >status; } | true; cat status`), "141")

		shell(`run 'echo early; (until test -e ~/go; do sleep 0.05; done; echo late) &' >background 2>&1`)
		f.checkEqual("output before the command exits", f.read("background"), "early")
		f.exec("a", "touch ~/go")
		f.waitUntil("the output of a process that the command left running", func() bool { return f.read("background") == "early late" })
	})
}
