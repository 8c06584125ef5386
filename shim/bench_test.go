package shim_test

import (
	"os/exec"
	"strconv"
	"testing"

	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
)

// BenchmarkSequence runs one run after the other, each seen before the next.
func BenchmarkSequence(b *testing.B) {
	f := start(b, withBinary(b))
	b.ResetTimer()
	for i := range b.N {
		id := run("p", i)
		if err := f.trySpawn(id, "", withArgs("/bin/bash", "-c", "true")); err != nil {
			b.Fatal(err)
		}
		f.waitEvent(protocol.EventEnded, id)
		if err := f.conn.Do(client.Seen(id)); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkConcurrent keeps 64 runs going at once.
func BenchmarkConcurrent(b *testing.B) {
	f := start(b, withBinary(b))
	b.ResetTimer()
	live, next := 0, 0
	for done := 0; done < b.N; {
		for live < 64 && next < b.N {
			if err := f.trySpawn(run("p", next), "", withArgs("/bin/bash", "-c", "true")); err != nil {
				b.Fatal(err)
			}
			live, next = live+1, next+1
		}
		event := <-f.conn.Events()
		if event.Kind == protocol.EventEnded {
			if err := f.conn.Do(client.Seen(event.RunID)); err != nil {
				b.Fatal(err)
			}
			live, done = live-1, done+1
		}
	}
}

// BenchmarkBash measures bash alone, for comparison.
func BenchmarkBash(b *testing.B) {
	if out, err := exec.Command("/bin/bash", "-c", "for ((i=0;i<"+strconv.Itoa(b.N)+";i++)); do bash -c true; done").CombinedOutput(); err != nil {
		b.Fatal(err, string(out))
	}
}
