package sandbox

import (
	"testing"

	"github.com/dewarhq/dewar/task"
)

// With private users, the image of the first process decides which user owns the sandbox.
func TestSharingProcessWithImages(t *testing.T) {
	for name, tc := range map[string]struct {
		taskUser, secondImage string
		want                  bool
	}{
		"same user":        {secondImage: "worker"},
		"another user":     {secondImage: "proxy", want: true},
		"user on the task": {taskUser: "www", secondImage: "proxy"},
	} {
		l := task.Launch{
			User:   "www",
			Images: map[string]task.Image{"web": {User: "12:34"}, "worker": {User: "12:0"}, "proxy": {}},
			Task: task.Task{User: tc.taskUser, Isolation: &task.Isolation{Users: task.Private}, Processes: []task.Process{
				{Name: "first", Attributes: task.Attributes{Image: "web"}},
				{Name: "second", Attributes: task.Attributes{Image: tc.secondImage}},
			}},
		}
		if got := SharingProcess(&l); (got != nil) != tc.want || (tc.want && got.Name != "second") {
			t.Errorf("%s: got %+v, want the second process: %t", name, got, tc.want)
		}
	}
}
