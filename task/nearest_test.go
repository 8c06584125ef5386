package task

import "testing"

func TestNearestHost(t *testing.T) {
	hosts := []string{"db1", "worker1.example.com", "worker2.example.com"}
	for name, want := range map[string]string{
		"wroker2":             "worker2.example.com",
		"worker2.exmaple.com": "worker2.example.com",
		"WORKER2":             "worker2.example.com",
		"db1.example.org":     "db1",
		"cache":               "",
	} {
		if got := NearestHost(name, hosts); got != want {
			t.Errorf("NearestHost(%q) = %q, want %q", name, got, want)
		}
	}
}
