package usage

import "encoding/json"

// MarshalJSON omits unknown values and unset limits.
func (s Stats) MarshalJSON() ([]byte, error) {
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
		Unreclaimable  *int64   `json:"memory_unreclaimable,omitempty"`
		OpenFiles      int64    `json:"open_files,omitempty"`
		OpenFilesLimit int64    `json:"open_files_limit,omitempty"`
	}{
		ifKnown(s.CPU), ifKnown(s.Throttled), ifKnown(s.Memory), ifKnown(s.MemoryLimit), ifKnown(s.MemoryPeak), ifKnown(s.Swap),
		ifKnown(s.Pids), ifKnown(s.PidsLimit), ifKnown(s.Read), ifKnown(s.Write),
		ifKnown(s.PressureCPU), ifKnown(s.PressureMemory), ifKnown(s.PressureIO),
		ifKnown(s.Unreclaimable), s.Files.Open, s.Files.Limit,
	})
}

// ifKnown returns nil for an unknown value.
func ifKnown[T int64 | float64](n T) *T {
	if n < 0 {
		return nil
	}
	return &n
}
