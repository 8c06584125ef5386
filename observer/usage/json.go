package usage

import "encoding/json"

// MarshalJSON leaves out unknown values and missing limits.
func (f Figures) MarshalJSON() ([]byte, error) {
	return json.Marshal(struct {
		CPU            *float64 `json:"cpu_percent,omitempty"`
		Throttled      *float64 `json:"throttled_percent,omitempty"`
		Memory         *int64   `json:"memory,omitempty"`
		MemoryLimit    *int64   `json:"memory_limit,omitempty"`
		MemoryPeak     *int64   `json:"memory_peak,omitempty"`
		Swap           *int64   `json:"swap,omitempty"`
		Pids           *int64   `json:"pids,omitempty"`
		PidsLimit      *int64   `json:"pids_limit,omitempty"`
		Read           *float64 `json:"io_read_per_second,omitempty"`
		Write          *float64 `json:"io_write_per_second,omitempty"`
		PressureCPU    *float64 `json:"pressure_cpu,omitempty"`
		PressureMemory *float64 `json:"pressure_memory,omitempty"`
		PressureIO     *float64 `json:"pressure_io,omitempty"`
	}{
		ifKnown(f.CPU), ifKnown(f.Throttled), ifKnown(f.Memory), ifKnown(f.MemoryLimit), ifKnown(f.MemoryPeak), ifKnown(f.Swap),
		ifKnown(f.Pids), ifKnown(f.PidsLimit), ifKnown(f.Read), ifKnown(f.Write),
		ifKnown(f.PressureCPU), ifKnown(f.PressureMemory), ifKnown(f.PressureIO),
	})
}

// ifKnown returns nil for an unknown value.
func ifKnown[T int64 | float64](n T) *T {
	if n < 0 {
		return nil
	}
	return &n
}
