package web

import (
	"slices"
	"testing"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/view/web"
)

func TestRunTableOrder(t *testing.T) {
	run := func(number int, at int64) machine.Run {
		return machine.Run{Run: number, Forked: machine.Instant{Wall: at}}
	}
	processes := []machine.ProcessState{
		{Name: "a", History: []machine.Run{run(0, 1), run(1, 3)}},
		{Name: "b", History: []machine.Run{run(0, 2)}},
	}
	var got []string
	for _, row := range runTable(processes, "", machine.Instant{}).Rows {
		got = append(got, row[0].Text+" "+row[0].To)
	}
	if !slices.Equal(got, []string{"a/1 /processes/a/1", "b/0 /processes/b/0", "a/0 /processes/a/0"}) {
		t.Errorf("got rows %q, want the newest first", got)
	}
}

func TestOnlyWebPortsAreLinks(t *testing.T) {
	got := portLinks(map[string]int{"http": 80, "https": 443, "redis": 6379}, "h:1338")
	want := []web.Link{{Text: "http 80", To: "http://h:80/"}, {Text: "https 443", To: "https://h:443/"}, {Text: "redis 6379"}}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestGaugeTextMatchesBar(t *testing.T) {
	if got, want := capacityGauge("Disk", 3<<30, 4<<30), (gauge{"Disk used", "1.0 GB of 4.0 GB", 25}); got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}
