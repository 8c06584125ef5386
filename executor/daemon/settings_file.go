package daemon

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/program/config"
	"github.com/dewarhq/dewar/task"
)

// parseEnvAndFile reads the settings that the arguments do not specify. An invalid file is
// ignored entirely: a running task continues with the settings that its previous supervisor
// read.
func (p *parser) parseEnvAndFile(environ []string) {
	var options []config.Option
	for _, c := range sections() {
		for _, o := range c.options {
			if !c.flagsOnly {
				options = append(options, config.Option{Name: o.name, Given: p.specified[o.name], Set: func(v string) error { return p.trySet(o, v) }})
			}
		}
	}
	p.errs = append(p.errs, config.FromEnvironment(options, environ))
	p.envWarnings = config.CheckSpelling(options, environ)
	before := p.settings
	file, err := config.Load(cmp.Or(p.config, config.TaskDefaultsFile))
	if p.config == "" && errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	if err = errors.Join(err, config.FromFile(options, file)); err != nil {
		p.errs, p.settings = append(p.errs, err), before
		p.configErr = err
		if file, err = loadSavedSettings(task.Dir(p.dir)); !errors.Is(err, fs.ErrNotExist) {
			p.errs = append(p.errs, err, config.FromFile(options, file))
		}
	}
	if len(file.Entries) > 0 {
		p.configText = file.Text
	}
}

// saveSettings saves the configuration file's text in the task directory, as a fallback for a
// later start at which the file is unusable.
func saveSettings(dir task.Dir, file string) error {
	before, err := os.ReadFile(dir.Settings())
	if err == nil && string(before) == file || file == "" && errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if file == "" {
		return os.Remove(dir.Settings())
	}
	if err := safefile.Replace(dir.Settings(), []byte(file), 0o640, safefile.NoSync); err != nil {
		return fmt.Errorf("save the settings: %w", err)
	}
	return nil
}
