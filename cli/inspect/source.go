package inspect

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/taskfile"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/file"
	"github.com/dewarhq/dewar/taskdir"
)

// sourceOptions holds the options of commands whose argument is either a file or a task.
type sourceOptions struct {
	io     *cmdio.IOStreams
	finder *taskctl.Finder
	loader *taskfile.Loader

	taskName string
	bindings taskfile.Bindings
	json     bool
}

func (o *sourceOptions) addFlags(cmd *cobra.Command) {
	taskfile.AddTaskFlag(cmd, &o.taskName)
	o.bindings.AddFlags(cmd)
	cmdutil.AddJSONFlag(cmd, &o.json)
}

func isFile(arg string) bool {
	info, err := os.Stat(arg)
	return err == nil && !info.IsDir()
}

// loadFile returns the task defined in a file. Variables that are bound at launch may be unset.
func (o *sourceOptions) loadFile(path string) (file.Entry, error) {
	bindings, err := o.bindings.Load()
	if err != nil {
		return file.Entry{}, cmdio.UsageError(err)
	}
	f, err := o.loader.Load(path, bindings)
	if err != nil {
		return file.Entry{}, err
	}
	contents, err := f.Only(o.taskName).Check(bindings)
	if err != nil {
		return file.Entry{}, cmdio.UsageError(err)
	}
	return *contents.Entries[0].WithNewValues(), o.bindings.CheckUnused(o.io, contents)
}

// loadTask reads the task named by arg, which is known not to be a file.
func (o *sourceOptions) loadTask(arg string) (*taskdir.View, error) {
	if o.taskName != "" || len(o.bindings.Args)+len(o.bindings.Paths) > 0 {
		o.io.Logf("warning: ignoring --task and --bind, which apply only to files")
	}
	v, err := o.finder.View(arg)
	if notFound, ok := errors.AsType[*taskdir.NotFoundError](err); !ok || notFound.Ambiguous {
		return v, err
	}
	if _, statErr := os.Stat(arg); !errors.Is(statErr, fs.ErrNotExist) {
		return nil, err
	}
	if locations, err := o.finder.Locations(); err == nil && filepath.Base(arg) == arg {
		return nil, cmdio.UsageError(fmt.Errorf("no file or task named %s (searched for tasks in %s)", task.Quote(arg), locations))
	}
	return nil, cmdio.UsageError(fmt.Errorf("file %s not found", task.Quote(arg)))
}
