package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/dewarhq/dewar/observer"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/supervisor/metrics"
)

// host collects the metrics of all tasks of a machine.
type host struct {
	places observer.Places
	descs  map[*metrics.Metric]*prometheus.Desc
}

// NewHost returns a collector for all tasks of these places.
func NewHost(places observer.Places) prometheus.Collector {
	h := &host{places, make(map[*metrics.Metric]*prometheus.Desc)}
	for _, m := range metrics.All() {
		h.descs[m] = prometheus.NewDesc(m.Name, m.Help, m.Labels, nil)
	}
	return h
}

// Describe sends the descriptions of the metrics.
func (h *host) Describe(to chan<- *prometheus.Desc) {
	for _, m := range metrics.All() {
		to <- h.descs[m]
	}
}

// Collect reads the tasks and sends their metrics.
func (h *host) Collect(to chan<- prometheus.Metric) {
	tell := func(m *metrics.Metric, value float64, labels ...string) {
		kind := prometheus.GaugeValue
		if m.Counter {
			kind = prometheus.CounterValue
		}
		one, err := prometheus.NewConstMetric(h.descs[m], kind, value, labels...)
		if err != nil {
			one = prometheus.NewInvalidMetric(h.descs[m], err)
		}
		to <- one
	}
	found, err := h.places.Tasks()
	if err != nil {
		to <- prometheus.NewInvalidMetric(h.descs[metrics.Tasks], err)
		return
	}
	count := map[machine.TaskState]int{ // states without tasks are reported, too
		machine.Active: 0, machine.StateCleaning: 0, machine.StateFinalizing: 0,
		machine.Success: 0, machine.Failed: 0, machine.Killed: 0, machine.Lost: 0,
	}
	for _, f := range found { // one at a time, to save memory
		v, err := observer.ReadFound(f)
		if err != nil {
			continue // it was removed meanwhile
		}
		if v.Metrics(tell) != nil { // other tasks are not affected
			tell(metrics.Trouble, 1, v.Label(), "uncounted")
		}
		if v.State.State != "" {
			count[v.State.State]++
		}
	}
	for state, n := range count {
		tell(metrics.Tasks, float64(n), string(state))
	}
}
