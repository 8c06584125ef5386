package remote

import (
	"context"
	"os"
	"path"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/scheduler/api/v1"
)

func newSCPCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc) *cobra.Command {
	opts := &Options{IO: streams, Client: newClient}
	cmd := &cobra.Command{
		Use:   "scp SOURCE... DEST",
		Short: "Copy files to or from the sandbox of an instance",
		Long: `Copy files with scp. Write a path in a sandbox as KEY/INSTANCE:PATH, and a local
path with a colon as ./PATH. For a finished task, use TASK-ID:PATH, with an ID from
"dewar job history".`,
		Args: cmdutil.MinArgs(2, "a SOURCE and a DEST"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return RunSCP(cmd.Context(), opts, args)
		},
	}
	opts.addFlags(cmd)
	return cmd
}

// RunSCP copies files. Each of paths is local or has the form KEY/INSTANCE:PATH or TASK-ID:PATH.
func RunSCP(ctx context.Context, opts *Options, paths []string) error {
	args := []string{"-r", "--"}
	var last *v1.Task
	for _, arg := range paths {
		if local, ok := localPath(arg); ok {
			args = append(args, local)
			continue
		}
		key, name, _ := strings.Cut(arg, ":")
		t, err := opts.findInstanceOrTask(ctx, key)
		if err != nil {
			return err
		}
		opts.warnAboutImage(ctx, t)
		if !path.IsAbs(name) {
			name = path.Join(t.Directory, name)
			if strings.HasSuffix(arg, "/") { // it must be a directory
				name += "/"
			}
		}
		if opts.local == nil {
			name = opts.destination(t) + ":" + name
		}
		args = append(args, name)
		last = t
	}
	if opts.local != nil {
		return opts.runDirect(ctx, last, "cp", append([]string{"-H"}, args...)...) // like scp, follow a link to a volume
	}
	return opts.execute(ctx, "scp", args...)
}

// findInstanceOrTask is like findTask, but also accepts the ID of a task, which may have finished.
func (o *Options) findInstanceOrTask(ctx context.Context, arg string) (*v1.Task, error) {
	if strings.ContainsAny(arg, "/*") { // no task ID has these
		return o.findTask(ctx, arg)
	}
	c, err := o.connect()
	if err != nil {
		return nil, err
	}
	_, t, err := jobutil.ResolveJobOrTask(ctx, c, arg)
	switch {
	case err != nil:
		return nil, err
	case t == nil:
		return o.findTask(ctx, arg)
	case t.Host == "":
		return nil, jobutil.ConflictErrorf("task %s has no sandbox, because it was not placed on a host", t.ID)
	}
	return t, o.checkSandboxes(t)
}

// localPath reports whether an argument is a local path, and returns it in a form that scp cannot
// mistake for HOST:PATH.
func localPath(arg string) (string, bool) {
	if !strings.Contains(arg, ":") || path.IsAbs(arg) || strings.HasPrefix(arg, "./") || strings.HasPrefix(arg, "../") {
		return arg, true
	}
	_, err := os.Lstat(arg) // a wildcard may have produced it
	return "./" + arg, err == nil
}
