package v1

import (
	"encoding/base64"
	"time"
)

// LogQuery selects lines from the logs of a job. The zero value selects all lines of the current
// task of each instance.
type LogQuery struct {
	Instances []int     `json:"instances,omitempty"` // default: all
	Processes []string  `json:"processes,omitempty"` // default: all
	Stream    string    `json:"stream,omitempty"`    // stdout or stderr; default: both
	Grep      string    `json:"grep,omitempty"`      // regular expression that lines must match
	Since     time.Time `json:"since,omitzero"`      // skip earlier lines
	Until     time.Time `json:"until,omitzero"`      // skip later lines; invalid with follow
	Lines     *int      `json:"lines,omitempty"`     // start with this many of the last lines, counted over all instances; default: all
	Previous  bool      `json:"previous,omitempty"`  // select the task before the current one of each instance
	Follow    bool      `json:"follow,omitempty"`    // stream new lines, also of later tasks, until the job has terminated

	Task    string `json:"task,omitempty"`    // select only the task with this ID
	Earlier bool   `json:"earlier,omitempty"` // also select the replaced tasks that may have run after since; ignored with task or previous

	Cursor map[string]string `json:"cursor,omitempty"` // resumes an interrupted response to the same query; see LogBatch
}

// LogBatch is one line of the response to a LogQuery. An empty one is sent at least every 15
// seconds.
type LogBatch struct {
	Lines    []LogLine         `json:"lines,omitempty"`    // oldest first
	Warnings []LogWarning      `json:"warnings,omitempty"` // logs that cannot be read
	Cursor   map[string]string `json:"cursor,omitempty"`   // changes to the cursor: set these keys, and delete those with an empty value
	End      bool              `json:"end,omitempty"`      // this is the last batch; a response without it was interrupted

	Exit *int `json:"exit,omitempty"` // after the last line of a one-off job, its command's exit status, or 128 plus the signal that killed it
}

// LogLine is a line that a process has written. Lines longer than 64 KiB are split.
type LogLine struct {
	Instance int       `json:"instance"`
	Task     string    `json:"task"`
	Host     string    `json:"host"`
	Process  string    `json:"process"`
	Run      int       `json:"run"`
	Stream   string    `json:"stream"`           // stdout or stderr
	Line     string    `json:"line"`             // without the line terminator; invalid UTF-8 is replaced
	Base64   string    `json:"base64,omitempty"` // the original bytes of a line that is not valid UTF-8
	Time     time.Time `json:"time"`             // when the line was written, by the agent's clock

	Ending string `json:"ending,omitempty"` // only in a one-off job: the line terminator, if there is one
}

// Raw returns the line as the process wrote it, even if it is not valid UTF-8.
func (l *LogLine) Raw() string {
	if raw, err := base64.StdEncoding.DecodeString(l.Base64); err == nil && len(raw) > 0 {
		return string(raw)
	}
	return l.Line
}

// LogWarning reports that some logs cannot be read. The others continue.
type LogWarning struct {
	Message string `json:"message"`
	Host    string `json:"host,omitempty"`
	Task    string `json:"task,omitempty"` // empty if all tasks on the host are affected

	Earlier bool `json:"earlier,omitempty"` // only tasks that the query's field earlier has added are affected
	Lost    bool `json:"lost,omitempty"`    // lines are missing, and a follower will not get them later
}
