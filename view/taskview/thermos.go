package taskview

import (
	"fmt"
	"slices"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/view/format"
)

// thermosLabels maps the labels of Origin to those that thermos prints.
var thermosLabels = map[string]string{"Mesos": "in Mesos", "Mesos task": "known as", "PIDs": "kept by", "cgroups": "groups"}

// ThermosText is Text for "thermos status", whose rows and labels are fixed because scripts parse
// them.
func (s Status) ThermosText(now machine.Instant) string {
	s.Redirects = nil
	return s.text(now, true)
}

func (s Status) thermosOrigin(now machine.Instant) format.Table {
	omitted := s.summaryRows()
	rows := slices.DeleteFunc(s.Origin(now), func(row []string) bool {
		return slices.ContainsFunc(omitted, func(other []string) bool { return slices.Equal(row, other) })
	})
	for _, row := range rows {
		if row[0] == "PIDs" {
			row[1] = s.thermosPIDs()
		}
		if label, ok := thermosLabels[row[0]]; ok {
			row[0] = label
		}
	}
	return rows
}

func (s Status) thermosPIDs() string {
	describe := func(name string, pid int) string {
		if pid == 0 {
			return "no " + name + " now"
		}
		return fmt.Sprintf("%s %d", name, pid)
	}
	pids := describe("shim", s.Shim) + ", " + describe("supervisor", s.Supervisor)
	if s.Supervisor != 0 && s.Version != "" {
		pids += " of version " + s.Version
	}
	return pids
}
