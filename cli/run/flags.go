package run

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/taskfile"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/deploy"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/task"
)

// addLaunchFlags adds the flags that all commands of this package have.
func (o *options) addLaunchFlags(cmd *cobra.Command) {
	o.isolation = isolationValue(launch.IsolationAuto)
	o.watch = cmdio.Duration(deploy.DefaultWatch)
	flags := cmd.Flags()
	flags.StringArrayVar(&o.ports, "port", nil, "assign a named port (`NAME=NUMBER`); other ports are allocated automatically")
	flags.StringVar(&o.user, "user", "", "run the processes as `USER` (default: the task's user, or the current user)")
	flags.BoolVar(&o.preserveEnv, "preserve-env", false, "pass the current environment to the processes")
	flags.BoolVar(&o.sync, "sync", false, "sync each journal record to disk so that it survives a host crash")
	flags.Var(&o.isolation, "isolation", "how to enforce limits: auto (use cgroups if available), cgroup (require cgroups) or none")
	o.bindings.AddFlags(cmd)
	cmdutil.AddJSONFlag(cmd, &o.json)
}

// addFlags adds the flags of run and simplerun.
func (o *options) addFlags(cmd *cobra.Command) {
	o.addLaunchFlags(cmd)
	flags := cmd.Flags()
	flags.StringVar(&o.id, "task-id", "", "task `ID` (default: NAME-DATE-TIME-RANDOM)")
	flags.BoolVarP(&o.detach, "detach", "d", false, "run in the background and print the task ID")
	flags.BoolVar(&o.wait, "wait", false, `with --detach, continue like "dewar wait --ready"`)
	flags.Var(&o.timeout, "timeout", "limit --wait or --atomic to `DURATION`")
	flags.BoolVar(&o.replace, "replace", false, "first stop the task of the same name that is active or waits to be resumed; with --task-id, stop and remove that task")
	flags.BoolVar(&o.atomic, "atomic", false, "with --detach and --replace, start the old task again unless the new one becomes ready and passes its watch")
	flags.Var(&o.watch, "watch", "with --atomic, watch the ready task for `DURATION`; 0 accepts it at once")
	flags.StringVar(&o.mainProcess, "init", "", "forward signals to `PROCESS` and exit with its status")
	flags.Lookup("init").NoOptDefVal = defaultMainProcess
}

// fileRequest returns the request for the flags and a task file.
func (o *options) fileRequest(cmd *cobra.Command, loader *taskfile.Loader, path string) (launch.Request, error) {
	request, err := o.launchRequest(cmd)
	if err != nil {
		return request, err
	}
	request.Task = o.taskName
	request.File, err = loader.Load(path, request.Bindings)
	return request, err
}

// launchRequest converts the flags to a request. The error lists every invalid flag.
func (o *options) launchRequest(cmd *cobra.Command) (launch.Request, error) {
	ports, portErr := parsePorts(o.ports)
	bindings, bindErr := o.bindings.Load()
	if o.atomic {
		o.wait = true
		o.timeout = cmp.Or(o.timeout, cmdio.Duration(deploy.DefaultAtomicTimeout))
	}
	var modeErr error
	switch {
	case o.mainProcess != "" && o.detach:
		modeErr = errors.New("--init cannot be combined with --detach")
	case o.atomic && !(o.detach && o.replace):
		modeErr = errors.New("--atomic requires --detach and --replace")
	case cmd.Flags().Changed("watch") && !o.atomic:
		modeErr = errors.New("--watch requires --atomic")
	case o.wait && !o.detach:
		modeErr = errors.New("--wait requires --detach")
	case o.timeout != 0 && !o.wait:
		modeErr = errors.New("--timeout requires --wait")
	}
	if err := errors.Join(portErr, bindErr, modeErr); err != nil {
		return launch.Request{}, cmdio.UsageError(err)
	}
	request := launch.Request{
		ID:           o.id,
		Ports:        ports,
		Bindings:     bindings,
		BindingFiles: o.bindings.Files,
		User:         o.user,
		Sync:         o.sync,
		Replace:      o.replace,
		Isolation:    launch.Isolation(o.isolation),
	}
	if o.preserveEnv {
		request.BaseEnv = parseEnviron(os.Environ())
	}
	return request, nil
}

func parsePorts(args []string) (map[string]int, error) {
	ports := map[string]int{}
	var errs []error
	for _, arg := range args {
		name, value, found := strings.Cut(arg, "=")
		number, err := strconv.Atoi(value)
		switch {
		case !found || name == "":
			errs = append(errs, fmt.Errorf("invalid --port %s: expected NAME=NUMBER, such as http=8080", task.Quote(arg)))
		case err != nil || number < 1 || number > 65535:
			errs = append(errs, fmt.Errorf("invalid --port %s: expected a port number from 1 to 65535", task.Quote(arg)))
		case ports[name] != 0:
			errs = append(errs, fmt.Errorf("invalid --port %s: duplicate name", task.Quote(arg)))
		default:
			ports[name] = number
		}
	}
	return ports, errors.Join(errs...)
}

func parseEnviron(environ []string) map[string]string {
	env := make(map[string]string, len(environ))
	for _, entry := range environ {
		if name, value, ok := strings.Cut(entry, "="); ok && name != "" {
			env[name] = value
		}
	}
	return env
}

// isolationValue is the value of --isolation.
type isolationValue launch.Isolation

func (v *isolationValue) Type() string   { return "auto|none|cgroup" }
func (v *isolationValue) String() string { return string(*v) }

func (v *isolationValue) Set(s string) error {
	isolation, err := launch.ParseIsolation(s)
	*v = isolationValue(isolation)
	return err
}
