package cluster_test

import (
	"encoding/binary"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

// writeZone installs the time zone Testland, with a fixed offset from UTC.
func (f fixture) writeZone(offset time.Duration) {
	f.Helper()
	header := struct {
		Magic                                           [20]byte
		UTC, Standard, Leaps, Transitions, Types, Names uint32
		Offset                                          int32
		IsDST, NameIndex                                uint8
	}{Magic: [20]byte{'T', 'Z', 'i', 'f'}, Types: 1, Names: 4, Offset: int32(offset.Seconds())}
	data := append(must(binary.Append(nil, binary.BigEndian, header)), "TST\x00"...)
	if err := os.WriteFile(filepath.Join(os.Getenv("ZONEINFO"), "Testland"), data, 0o644); err != nil {
		f.Fatal(err)
	}
}

func TestCronFollowsNewZoneRules(t *testing.T) {
	needs.Time(t)
	if os.Getenv("DEWAR_TEST_ZONES") == "" { // package time reads ZONEINFO only once
		cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), "DEWAR_TEST_ZONES=1", "ZONEINFO="+t.TempDir())
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
		return
	}
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		midnight := time.Now().Truncate(24 * time.Hour)
		sleepUntil := func(utc time.Duration) { time.Sleep(time.Until(midnight.Add(utc))) }
		f.writeZone(time.Hour)
		f.Dewar("job", "run", f.JobFile("report", "cron_schedule: 0 3 * * *, cron_timezone: Testland, "+batchOf("exit=1s status=0")))
		f.Dewar("job", "run", f.JobFile("hourly", "cron_schedule: 30 * * * *, cron_timezone: Testland, "+batchOf("exit=1s status=0")))

		// The run moves forward, to a time that is only seconds away.
		sleepUntil(time.Hour - 5*time.Second)
		f.writeZone(2 * time.Hour)
		f.expect(0, "job why www/prod/report", "next run at 2000-01-01 03:00 +02:00")
		time.Sleep(15 * time.Second)
		f.expectLaunches("report", 1)

		// It moves back after it has run, and a new leader never sees the earlier rules.
		f.writeZone(0)
		f.expect(0, "job why www/prod/report", "next run at 2000-01-02 03:00 +00:00")
		sleepUntil(4 * time.Hour)
		f.expectLaunches("report", 1)
		f.expectLaunches("hourly", 4)
		leader := f.Leader()
		leader.Kill()
		leader.Start()
		sleepUntil(27*time.Hour - time.Second)
		f.expectLaunches("report", 1)
		time.Sleep(10 * time.Second)
		f.expectLaunches("report", 2)
	})
}
