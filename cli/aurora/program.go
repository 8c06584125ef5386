package aurora

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/task"
)

// Names are the program names under which dewar emulates these clients.
var Names = []string{"aurora", "thermos"}

// Config holds what the emulated programs need from dewar.
type Config struct {
	IO     *cmdio.IOStreams
	Getenv func(string) string

	// RunDewar runs a single-host dewar command and returns its error without printing it. If
	// auroraJSON is set, task files are in Aurora's JSON format.
	RunDewar func(ctx context.Context, args []string, auroraJSON bool) error
}

// program is one invocation of aurora or thermos.
type program struct {
	Config
	root  *cobra.Command
	verbs []*cobra.Command // in the order of the usage text

	started        bool // whether the command line was valid; earlier errors are usage errors
	rejectedStatus int  // exit status if the scheduler rejects a request

	cluster string // named on the command line
	strict  bool   // --strict
	verbose bool   // --verbose
	conn    *jobutil.Connection
	loader  *jobutil.JobLoader
}

// Main runs a command line of the program name, one of Names. It prints any error and returns the
// exit status that the original program would have.
func Main(ctx context.Context, name string, args []string, config Config) int {
	p := newProgram(name, config)
	p.root.SetArgs(append([]string{}, args...)) // cobra replaces nil with os.Args
	cmd, err := p.root.ExecuteContextC(ctx)
	if err != nil && !p.started {
		if slices.Contains(p.verbs, cmd) {
			err = fmt.Errorf("%s: %w", p.verbName(cmd), err)
		}
		err = cmdio.UsageError(err)
	}
	if err != nil && err.Error() != "" {
		p.IO.Logf("%s: %v", name, err)
	}
	if name == "thermos" && err != nil {
		return thermosExitFailure
	}
	return p.exitStatus(err)
}

func newProgram(name string, config Config) *program {
	p := &program{
		Config:         config,
		rejectedStatus: exitAPIError,
		conn:           &jobutil.Connection{IO: config.IO, Getenv: config.Getenv},
		loader:         jobutil.NewJobLoader(config.IO, config.Getenv),
	}
	p.loader.Files.AnySuffix = true
	p.root = p.newGroup(name)
	p.root.SilenceErrors = true
	p.root.SilenceUsage = true
	p.root.CompletionOptions.DisableDefaultCmd = true
	p.root.SetOut(p.IO.Out)
	p.root.SetErr(p.IO.ErrOut)
	p.root.SetHelpFunc(func(cmd *cobra.Command, _ []string) { cmd.Println(p.usage()) })
	if name == "thermos" {
		p.addThermosVerbs()
		return p
	}
	p.addJobVerbs()
	p.addUpdateVerbs()
	p.addCronVerbs()
	p.addConfigVerbs()
	p.addTaskVerbs()
	p.addQuotaVerbs()
	p.addSLAVerbs()
	return p
}

// newGroup returns a command that only has subcommands.
func (p *program) newGroup(name string) *cobra.Command {
	return &cobra.Command{Use: name, Args: cobra.ArbitraryArgs, DisableFlagParsing: true, RunE: p.runGroup}
}

// addNoun adds a group of verbs, such as "job", to the root command.
func (p *program) addNoun(name string, aliases ...string) *cobra.Command {
	noun := p.newGroup(name)
	noun.Aliases = aliases
	p.root.AddCommand(noun)
	return noun
}

var errUnknownCommand = errors.New("unknown command")

// runGroup handles a command line that names no verb.
func (p *program) runGroup(cmd *cobra.Command, args []string) error {
	switch {
	case slices.Contains(args, "-h") || slices.Contains(args, "--help"):
		return cmd.Help()
	case cmd == p.root && len(args) == 0:
		return errors.New(p.usage())
	case cmd == p.root && (args[0] == "version" || args[0] == "--version"):
		p.started = true
		return p.RunDewar(cmd.Context(), []string{"version"}, false)
	}
	words := slices.Concat(strings.Fields(cmd.CommandPath())[1:], args)
	var known []string
	for _, verb := range p.verbs {
		known = append(known, p.verbName(verb))
	}
	name := strings.Join(words[:min(len(words), len(strings.Fields(known[0])))], " ")
	if nearest := task.Nearest(name, known); nearest != "" {
		return fmt.Errorf("%w %s; did you mean %q?", errUnknownCommand, task.Quote(name), nearest)
	}
	return fmt.Errorf(`%w %s; see "%s --help"`, errUnknownCommand, task.Quote(name), p.root.Name())
}

// verbName returns the name of a verb with its noun, such as "job create".
func (p *program) verbName(cmd *cobra.Command) string {
	return strings.TrimPrefix(cmd.CommandPath(), p.root.Name()+" ")
}

func (p *program) usage() string {
	usage := "Dewar supports these " + p.root.Name() + " commands and their options:"
	for _, verb := range p.verbs {
		usage += "\n  " + verb.Parent().CommandPath() + " " + verb.Use
	}
	return usage
}

// useCluster makes p.conn connect to the scheduler of a cluster in clusters.json. If there is no
// such file, DEWAR_SCHEDULER applies.
func (p *program) useCluster(name string) error {
	address, err := findScheduler(name, p.Getenv)
	if err != nil {
		return cmdio.UsageError(err)
	}
	p.cluster = name
	p.conn.URLs = address
	return nil
}

func (p *program) changeOptions() jobutil.ChangeOptions {
	return jobutil.NewChangeOptions(p.IO, p.newClient)
}

func (p *program) queryOptions(arg string, asJSON bool) *jobutil.QueryOptions {
	return &jobutil.QueryOptions{Client: p.newClient, Printer: jobutil.Printer{IO: p.IO, JSON: asJSON}, Args: []string{arg}, FullKeys: true}
}
