package place

import (
	"strings"
	"testing"
	"time"
)

func TestExplainNamesUnusableResources(t *testing.T) {
	all := Resources{CPU: 4, RAM: 1 << 30, Disk: 1 << 30}
	db := Owner{Job: "www/prod/db", Instance: 2}
	cpus := Offer{Resources: Resources{CPU: 0.5, RAM: all.RAM, Disk: all.Disk}, Reservations: []Reservation{{Owner: db, Resources: Resources{CPU: 1}}}}
	for _, tt := range []struct {
		offer      Offer
		need       Need
		code, text string
	}{
		{Offer{Resources: all, Static: all}, Need{Reserve: true}, "static_reservation", "reserved statically"},
		{Offer{Resources: all, Static: all}, Need{Reserve: true, Resources: Resources{CPU: 5}}, "resources", ""},
		{Offer{Resources: Resources{CPU: 4, RAM: all.RAM}, OtherDisks: all.Disk}, Need{}, "disk_type", "MOUNT"},
		{cpus, Need{}, "reservation", "reserved for www/prod/db/2"},
		{cpus, Need{Owner: db}, "resources", ""},
		{cpus, Need{Resources: Resources{CPU: 2}}, "resources", ""},
		{Offer{Resources: all, Reservations: []Reservation{{Owner: db, Ports: []int{5432}}}}, Need{FixedPorts: map[string]int{"db": 5432}}, "reservation", "port 5432 is reserved for www/prod/db/2"},
	} {
		p, now := New(Config{}), time.Unix(1e9, 0)
		tt.offer.ID, tt.offer.Role, tt.offer.Agent = "o1", "dewar", Agent{ID: "a1"}
		if tt.need.CPU == 0 {
			tt.need.Resources = Resources{CPU: 1, RAM: 1 << 20, Disk: 1 << 20}
		}
		p.Add(now, tt.offer)
		for _, when := range []string{"held", "declined"} {
			if got := p.Explain(now, tt.need).Reasons; len(got) != 1 || got[0].Code != tt.code || !strings.Contains(got[0].Reason, tt.text) {
				t.Errorf("with the offer %s: got %+v, want %s with %q", when, got, tt.code, tt.text)
			}
			p.ReturnAll(now)
		}
	}
}
