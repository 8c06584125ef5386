package jobs

import (
	"strings"
	"testing"

	"github.com/dewarhq/dewar/scheduler/api/v1"
)

func TestClusterShowsLagAndDisk(t *testing.T) {
	got := Cluster(&v1.Cluster{Leader: "a", Master: "m1:5050", Peers: []v1.Peer{
		{ID: "a", Voter: true, Leader: true, Lag: new(0), Version: "1.2"},
		{ID: "b", Voter: true, Lag: new(150), DiskError: "disk is almost full"},
		{ID: "c", Voter: true, Trouble: "connection refused"},
	}})
	const want = `
master     m1:5050

NODE  STATE     ADDRESS  API  LAG  VERSION
a     leader    -        -    0    1.2
b     follower  -        -    150  -        disk is almost full
c     follower  -        -    -    -        connection refused
`
	if !strings.HasSuffix(got, want) {
		t.Errorf("got:\n%s\nwant it to end with:%s", got, want)
	}
}
