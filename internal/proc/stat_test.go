package proc

import (
	"os"
	"testing"
)

func TestParseStat(t *testing.T) {
	const rest = " S 1 2 3 0 -1 4194560 100 200 0 0 1 2 0 0 20 0 4 0 12345 1000 10"
	for _, name := range []string{"sh", "a b", "a) R 9 9 9", "(((", ")", "\n"} {
		s, err := ParseStat([]byte("42 (" + name + ")" + rest + "\n"))
		if err != nil || s != (Stat{Pid: 42, State: 'S', Ppid: 1, Pgid: 2, Sid: 3, Threads: 4, Start: 12345}) {
			t.Errorf("%q: got %+v, %v; want the fields of pid 42", name, s, err)
		}
	}
	for _, bad := range []string{"", "42", "42 (sh)", "42 (sh) S", "x (sh)" + rest, "42 (sh) S 1 2 3"} {
		if _, err := ParseStat([]byte(bad)); err == nil {
			t.Errorf("%q is accepted", bad)
		}
	}
	s, err := ReadStat(os.Getpid())
	if err != nil {
		t.Fatalf("ReadStat: %v", err)
	}
	if want := os.Getpid(); s.Pid != want {
		t.Errorf("Pid = %v, want %v", s.Pid, want)
	}
	if want := os.Getppid(); s.Ppid != want {
		t.Errorf("Ppid = %v, want %v", s.Ppid, want)
	}
	if s.Start == 0 {
		t.Error("Start = 0, want a start time")
	}
	if !Alive(s.Pid, s.Start) {
		t.Error("Alive with the right start time = false, want true")
	}
	if Alive(s.Pid, s.Start+1) {
		t.Error("Alive with another start time = true, want false")
	}
}

func FuzzParseStat(f *testing.F) {
	f.Add([]byte("42 (sh) S 1 2 3 0 -1 4194560 100 200 0 0 1 2 0 0 20 0 4 0 12345 1000 10"))
	f.Fuzz(func(t *testing.T, b []byte) { _, _ = ParseStat(b) })
}
