package web

import (
	"fmt"
	"os"

	"github.com/shirou/gopsutil/v3/mem"

	"github.com/dewarhq/dewar/sandbox/disk"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/doctor"
	"github.com/dewarhq/dewar/view/format"
)

// gauge shows the utilization of a resource.
type gauge struct {
	Name, Text string
	Percent    int64
}

func capacityGauge(name string, free, total int64) gauge {
	return gauge{name + " used", format.Size(total-free) + " of " + format.Size(total), 100 - 100*free/max(total, 1)}
}

// hostFacts returns the facts that dewar doctor reports for the host, and the subset that are
// problems.
func hostFacts(root string) (facts format.Table, problems []doctor.Fact) {
	for _, f := range doctor.CheckHost(root) {
		facts = append(facts, []string{f.Title(), f.Detail})
		if f.State != doctor.OK {
			problems = append(problems, f)
		}
	}
	return facts, problems
}

// hostGauges returns the host's utilization and resource pressure. Values that the kernel
// does not report are omitted.
func hostGauges(locations taskdir.Locations) (gauges []gauge) {
	if memory, err := mem.VirtualMemory(); err == nil && memory.Total > 0 {
		gauges = append(gauges, capacityGauge("Memory", int64(memory.Available), int64(memory.Total)))
	}
	for _, mount := range [][2]string{{"Disk", locations.Root}, {"Mesos disk", locations.Mesos}} {
		if space, err := disk.ReadSpace(mount[1]); err == nil {
			gauges = append(gauges, capacityGauge(mount[0], space.Free, space.Total))
		}
	}
	for i, file := range []string{"cpu", "memory", "io"} {
		text, _ := os.ReadFile("/proc/pressure/" + file)
		var share float64
		if _, err := fmt.Sscanf(string(text), "some avg10=%f", &share); err == nil {
			gauges = append(gauges, gauge{pressureNames[i], percent(share), int64(share)})
		}
	}
	return gauges
}
