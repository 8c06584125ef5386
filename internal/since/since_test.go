package since

import (
	"testing"
	"time"
)

type mode string

func (m mode) IsZero() bool { return m == "" || m == "default" }

type sample struct {
	Old      mode              `json:"old"`
	Time     time.Time         `json:"time"`
	Mode     mode              `json:"mode,omitzero" since:"2"`
	Labels   map[string]string `json:"labels,omitempty" since:"2"`
	List     []int             `json:"list,omitzero" since:"3"`
	Flag     bool              `json:"flag,omitempty" since:"10"`
	Children map[string][]*sample
	private  *sample
}

func TestRequiredFormat(t *testing.T) {
	for name, tc := range map[string]struct {
		value sample
		want  int
	}{
		"zero":                       {sample{}, 1},
		"old fields":                 {sample{Old: "x", Time: time.Now()}, 1},
		"unexported field":           {sample{private: &sample{Flag: true}}, 1},
		"new field":                  {sample{Mode: "x"}, 2},
		"omitted by IsZero":          {sample{Mode: "default"}, 1},
		"omitted because empty":      {sample{Labels: map[string]string{}}, 1},
		"empty but encoded":          {sample{List: []int{}}, 3},
		"two digits":                 {sample{Flag: true, Mode: "x"}, 10},
		"nested in maps and a slice": {sample{Children: map[string][]*sample{"a": {nil, {Mode: "x"}}}}, 2},
	} {
		if got := RequiredFormat(&tc.value); got != tc.want {
			t.Errorf("%s: got format %d, want %d", name, got, tc.want)
		}
	}
}
