package aurora

import (
	"context"
	"strings"

	"github.com/spf13/pflag"

	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/cli/remote"
)

func (p *program) addTaskVerbs() {
	noun := p.addNoun("task")
	opts := &remote.SSHOptions{
		Options:     remote.Options{IO: p.IO, Client: p.newClient, ExpandTemplates: true, PrefixHost: true},
		AnyInstance: true,
	}
	sshFlags := p.addAuroraVerb(noun, "ssh KEY[/INSTANCES]", func(ctx context.Context, args arguments) error {
		opts.Key = args.key
		return remote.RunSSH(ctx, opts)
	})
	sshFlags.StringArrayVarP(&opts.Tunnels, "tunnels", "L", nil, "")
	sshFlags.StringVarP(&opts.Command, "command", "c", "", "")
	runFlags := p.addAuroraVerb(noun, "run KEY[/INSTANCES] COMMAND+", func(ctx context.Context, args arguments) error {
		return remote.RunCommand(ctx, &opts.Options, args.key, args.rest)
	})
	scpFlags := p.addAuroraVerb(noun, "scp PATH+", func(ctx context.Context, args arguments) error {
		return p.runSCP(ctx, &opts.Options, args.rest)
	})
	for _, flags := range []*pflag.FlagSet{sshFlags, runFlags, scpFlags} {
		flags.StringVarP(&opts.User, "ssh-user", "l", "", "")
		flags.StringVar(&opts.ExtraArgs, "ssh-options", "", "")
		flags.StringVar(&opts.ExtraArgs, "scp-options", "", "")
		flags.StringP("threads", "t", "", "") // ignored
		flags.BoolFunc("executor-sandbox", "", unsupported("the executor's directory is the parent of the sandbox"))
		flags.Func("pid-file", "", unsupported("ssh is the only child of this command"))
	}
}

// runSCP copies files. Each of paths is local or has the form
// CLUSTER/ROLE/ENVIRONMENT/NAME/INSTANCE:PATH.
func (p *program) runSCP(ctx context.Context, opts *remote.Options, paths []string) error {
	if len(paths) < 2 {
		return jobutil.UsageErrorf("task scp requires a source and a destination")
	}
	cluster := ""
	for i, path := range paths {
		if key, _, isRemote := strings.Cut(path, ":"); isRemote && keyFormats["KEY/INSTANCES"].check(key) == nil {
			cluster, paths[i], _ = strings.Cut(path, "/")
		}
	}
	if cluster != "" {
		if err := p.useCluster(cluster); err != nil {
			return err
		}
	}
	return remote.RunSCP(ctx, opts, paths)
}
