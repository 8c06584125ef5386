package cluster_test

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
)

const copyJob = "www/prod/copy"

// failFirstShard starts a job with two shards, of which the first fails. It returns the command that
// deploys that job and a later one.
func (f fixture) failFirstShard() string {
	file := f.appFile("copy, instances: 2, "+batchOf(""), "delete, "+batchOf("exit=1s"))
	f.Dewar("job", "create", file, copyJob)
	f.awaitRunning(copyJob, 2)[0].Exit(1)
	time.Sleep(time.Minute)
	return "job run " + file
}

// finishShards makes the running shards succeed while a command waits for them.
func (f fixture) finishShards(command string) *invocation {
	in := f.invoke(command)
	time.Sleep(time.Minute)
	for _, task := range f.Tasks(copyJob) {
		task.Exit(0)
	}
	return in
}

func TestRunReportsEarlyFailure(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		deploy := f.failFirstShard()
		f.Nodes[0].Kill() // which saves CPU time
		time.Sleep(49 * time.Hour)
		f.Nodes[0].Start()
		f.expectResult(f.finishShards(deploy), 1, "exited with status 1")
		f.expectLaunches("delete", 0)
	})
}

func TestRunStopsAtDiscardedResult(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		deploy := f.failFirstShard()

		// Remove the failed task from the state, as an earlier release does.
		backup := filepath.Join(f.Dir, "backup")
		f.Dewar("cluster", "backup", backup)
		data := regexp.MustCompile(`(?m)^{"(task".*"FAILED|end)".*\n`).ReplaceAll(must(os.ReadFile(backup)), nil)
		sum := crc32.Checksum(data, crc32.MakeTable(crc32.Castagnoli))
		data = fmt.Appendf(data, `{"end":{"lines":%d,"crc32c":"%08x"}}`+"\n", bytes.Count(data, []byte("\n")), sum)
		if err := os.WriteFile(backup, data, 0o600); err != nil {
			f.Fatal(err)
		}
		f.Dewar("cluster", "restore", "--yes", backup)

		f.expectResult(f.finishShards(deploy), 111, "is unknown")
		f.expect(111, deploy, "the record of instance 0", "--rerun")
		f.expect(111, "job wait "+copyJob, "is unknown")
		f.expect(0, "job why "+copyJob, "is unknown")
		f.expect(0, "job list", "UNKNOWN")
		f.expectLaunches("copy", 2)
		f.expectLaunches("delete", 0)
		f.expectResult(f.finishShards(deploy+" --rerun"), 0, "2 finished")
		f.expectLaunches("delete", 1)
	})
}
