package daemon

import (
	"cmp"
	"os"

	"github.com/dewarhq/dewar/program/config"
	"github.com/dewarhq/dewar/task"
)

// renamedSettings maps names that releases up to 0.15 accepted to the current ones. They are unknown
// to a new task. A task that is already launched may have them in two places that users cannot edit: its
// saved settings file, and the arguments with which its shim starts every supervisor.
var renamedSettings = map[string]string{"most-snooze": "max-snooze"}

// loadSavedSettings reads the file that saveSettings has written, in any release.
func loadSavedSettings(dir task.Dir) (config.File, error) {
	file, err := loadSavedFile(dir)
	for i, entry := range file.Entries {
		file.Entries[i].Name = cmp.Or(renamedSettings[entry.Name], entry.Name)
	}
	return file, err
}

// migrateFlag returns the current name of a flag.
func (p *parser) migrateFlag(name string) string {
	current, renamed := renamedSettings[name]
	if !renamed {
		return name
	}
	p.renamedFlags = append(p.renamedFlags, name)
	return current
}

// rejectRenamedFlags reports the flags that migrateFlag has changed, unless the task is already launched.
func (p *parser) rejectRenamedFlags() {
	dir := task.Dir(cmp.Or(p.takeoverDir, p.dir))
	for _, name := range p.renamedFlags {
		if _, err := os.Stat(dir.TaskJSON()); err != nil {
			p.reportUnknownFlag(name)
		}
	}
}
