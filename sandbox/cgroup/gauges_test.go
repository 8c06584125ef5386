package cgroup

import "testing"

func TestParseMemoryStat(t *testing.T) {
	for stat, want := range map[string]int64{
		"anon 10\nfile 85\nshmem 15\ninactive_file 50\nactive_file 20\nslab_reclaimable 5\n": 25,
		"inactive_file 120\nactive_file 0\n":                                                 0, // the cache grew between the two reads
	} {
		u := Usage{Memory: 100}
		parseMemoryStat(&u, []byte(stat))
		if u.Unreclaimable != want {
			t.Errorf("%q: got %d, want %d", stat, u.Unreclaimable, want)
		}
	}
}
