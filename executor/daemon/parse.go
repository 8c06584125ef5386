package daemon

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/program/config"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/task"
)

// parseSettings reads the settings from the arguments, the environment and the configuration
// file, in that order of precedence. The error lists all problems; the valid settings are
// returned regardless.
func parseSettings(args, environ []string) (settings, error) {
	p := parser{options: make(map[string]option), specified: make(map[string]bool)}
	for _, c := range sections() {
		for _, o := range c.options {
			p.options[o.name] = o
		}
	}
	p.parseArgs(args)
	if p.dir == "" {
		p.dir = protocol.ContainerDir(environ)
		p.underMesos = p.dir != ""
	}
	p.rejectRenamedFlags()
	p.parseEnvAndFile(environ)
	return p.settings, errors.Join(p.errs...)
}

type parser struct {
	settings
	options      map[string]option
	specified    map[string]bool
	renamedFlags []string // the flags among the arguments that are keys of renamedSettings
	errs         []error
}

func (p *parser) errorf(format string, args ...any) {
	p.errs = append(p.errs, fmt.Errorf(format, args...))
}

func (p *parser) parseArgs(args []string) {
	for ; len(args) > 0; args = args[1:] {
		name, isFlag := strings.CutPrefix(args[0], "--")
		name, value, hasValue := strings.Cut(name, "=")
		o, known := p.options[p.migrateFlag(name)]
		if !known {
			o, known = p.thermosOption(name)
		}
		switch {
		case !isFlag && !strings.HasPrefix(args[0], "-") && p.dir == "":
			p.dir = args[0]
			continue
		case !isFlag:
			p.errorf("unexpected argument %s; usage: dewar-executor [flags] [TASK_DIR]", task.Quote(args[0]))
			continue
		case !known:
			p.reportUnknownFlag(name)
			continue
		case !hasValue && o.placeholder == "":
			value = "true"
		case !hasValue && len(args) == 1:
			p.errorf("--%s requires a value (%s)", name, o.placeholder)
			continue
		case !hasValue:
			value, args = args[1], args[1:]
		}
		p.specified[o.name] = true
		p.set(o, "--"+name, value)
	}
}

func (p *parser) set(o option, flag, value string) {
	if err := p.trySet(o, value); err != nil {
		p.errs = append(p.errs, config.InvalidValue(flag, value, err))
	}
}

// trySet sets an option, leaving the settings unchanged on error.
func (p *parser) trySet(o option, value string) error {
	before := p.settings
	err := o.set(&p.settings, value)
	if err != nil {
		p.settings = before
	}
	return err
}

func (p *parser) reportUnknownFlag(name string) {
	hint := ""
	if nearest := task.Nearest(name, slices.Sorted(maps.Keys(p.options))); nearest != "" {
		hint = "; did you mean --" + nearest + "?"
	}
	p.errorf("unknown flag --%s%s", name, hint)
}
