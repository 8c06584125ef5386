package taskview

import "github.com/dewarhq/dewar/taskdir"

// Tail is the last output of a failed run on one stream.
type Tail struct {
	Process string         `json:"process"`
	Run     int            `json:"run"`
	Stream  taskdir.Stream `json:"stream"`
	Lines   []string       `json:"lines"`
}
