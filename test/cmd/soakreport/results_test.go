package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dewarhq/dewar/test/support/soak"
)

func TestFailureAfterRecordIsMarked(t *testing.T) {
	file := filepath.Join(t.TempDir(), "results")
	output := soak.Prefix + `{"test": "TestA/one", "where": "guest v2", "what": "a crash", "times": 3, "seen": "nothing lost"}` + "\n" +
		"--- FAIL: TestA (1.00s)\n" +
		soak.Prefix + `{"test": "TestAB", "what": "a reboot", "times": 5, "seen": "all resumed", "seconds": 2}` + "\n"
	failed, err := readGuestOutput(strings.NewReader(output), file)
	if err != nil {
		t.Fatal(err)
	}
	results, err := readResults(file, failed)
	if err != nil {
		t.Fatal(err)
	}
	var got strings.Builder
	printResults(&got, results)
	const want = `FAIL TestA/one (guest v2, 0s)
     3 times: a crash
     see the output above
ok   TestAB (host, 2s)
     5 times: a reboot
     all resumed
`
	if diff := cmp.Diff(want, got.String()); diff != "" {
		t.Errorf("output mismatch (-want +got):\n%s", diff)
	}
}
