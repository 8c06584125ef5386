package deploy

import (
	"path/filepath"
	"strings"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task/shipped"
	"github.com/dewarhq/dewar/taskdir"
)

// warnAboutBypassedCopies warns if a task that was started again has processes whose cwd is the source
// of an artifact. They run whatever that directory holds now, which is usually the newer release.
func (d *Deployer) warnAboutBypassedCopies(v *taskdir.View) {
	if v.Launch == nil {
		return
	}
	t := &v.Launch.Task
	root := filepath.Dir(string(v.Dir))
	var dirs []string
	processes := make(map[string][]string) // by working directory
	copies := make(map[string]string)
	for _, p := range t.Processes {
		cwd := t.CwdOf(p)
		dir, bypassed := shipped.BypassedCopy(t, p, cwd)
		if !bypassed || strings.HasPrefix(cwd, root+"/") { // a source may contain the sandbox and storage
			continue
		}
		if processes[cwd] == nil {
			dirs = append(dirs, cwd)
		}
		processes[cwd] = append(processes[cwd], p.Name)
		copies[cwd] = dir
	}
	for _, cwd := range dirs {
		d.IO.Logf("warning: the code of %s did not go back, because cwd is %s and not the copy that task %s shipped; use %s",
			strings.Join(processes[cwd], ", "), text.Printable(cwd), v.ID, shipped.CwdField(copies[cwd]))
	}
}
