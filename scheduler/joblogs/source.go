package joblogs

import (
	"cmp"
	"encoding/base64"
	"strings"
	"unicode/utf8"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// source is the merged logs of one task.
type source struct {
	task *fsm.Task
	progress
	stamp uint64 // see taskdir.Chunk
	seek  bool   // the next read is to find the last lines

	chunk    *taskdir.Chunk // with the lines that have not been merged; nil if there are none
	reserved int            // bytes reserved for the chunk

	requested bool // a read is queued or in progress
	awaited   bool // the merge waits for that read
	failing   bool // the last read failed, and that was reported
	earlier   bool // see Stream.isEarlier
	absent    bool // the last read found that the agent has not started the task

	dropped map[task.RunID]bool // the runs of taskdir.Chunk.Dropped that were seen; nil before the first chunk
}

func (s *source) isIdle() bool { return s.chunk == nil && !s.requested }

// isDormant reports whether the task was lost before it started. It may yet start if its agent
// returns, but the stream does not wait for that.
func (s *source) isDormant() bool { return s.absent && s.task.Status == fsm.TaskLost }

// pop removes the first line of the chunk and advances past it.
func (s *source) pop() v1.LogLine {
	l := &s.chunk.Lines[0]
	s.chunk.Lines = s.chunk.Lines[1:]
	if s.positions == nil {
		s.positions = taskdir.Positions{}
	}
	s.positions[taskdir.LogName(l.Process, l.Stream)] = l.Next
	out := v1.LogLine{
		Instance: s.task.Instance, Task: s.task.ID, Host: s.task.Host,
		Process: l.Process, Run: l.Next.Run, Stream: string(l.Stream), Line: string(l.Text), Time: l.At, Ending: l.Ending,
	}
	if !utf8.Valid(l.Text) {
		out.Line = strings.ToValidUTF8(out.Line, string(utf8.RuneError))
		out.Base64 = base64.StdEncoding.EncodeToString(l.Text)
	}
	return out
}

// sourceHeap is a heap of the sources that have lines, ordered by their first one.
type sourceHeap []*source

func (h sourceHeap) Len() int      { return len(h) }
func (h sourceHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *sourceHeap) Push(x any)   { *h = append(*h, x.(*source)) }

func (h sourceHeap) Less(i, j int) bool {
	a, b := h[i], h[j]
	return cmp.Or(a.chunk.Lines[0].At.Compare(b.chunk.Lines[0].At), cmp.Compare(a.task.Number, b.task.Number)) < 0
}

func (h *sourceHeap) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
