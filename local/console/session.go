package console

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"strings"

	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/internal/stopsignal"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/local"
	"github.com/dewarhq/dewar/program"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/scheduler/api"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/view/jobs"
)

// screen displays a cluster. Its methods may be called from any goroutine.
type screen interface {
	run(context.Context) error // returns when the user closes the screen or ctx ends
	printLine(line string, highlight bool)
	setChecklist(lines []string) // of the demo
	setAgents([]local.Agent)
	setJobs([]v1.JobStatus)
	setCluster(*local.Cluster) // sets the cluster to show, on which the keys also act
}

// session runs a local cluster and shows it on a screen.
type session struct {
	*settings
	screen
	interactive bool           // run until the user quits, even after a demo
	cluster     *local.Cluster // nil until it has started
}

func (s *settings) run(ctx context.Context) error {
	if !signal.Ignored(unix.SIGHUP) { // nohup ignores it
		var stop context.CancelFunc
		ctx, stop = signal.NotifyContext(ctx, unix.SIGHUP) // the terminal is closed
		defer stop()
	}
	// Otherwise SIGPIPE would kill the process when the reader of its output exits, and leave
	// the cluster behind. The signal itself is ignored, because broken connections cause it
	// too.
	signal.Notify(make(chan os.Signal, 1), unix.SIGPIPE)
	interrupts := make(chan os.Signal, 4)
	signal.Notify(interrupts, unix.SIGINT, unix.SIGTERM)
	defer signal.Stop(interrupts)
	ui := &session{settings: s, screen: newLineScreen()}
	if term.IsTerminal(int(os.Stdout.Fd())) && term.IsTerminal(int(os.Stdin.Fd())) && os.Getenv("TERM") != "dumb" {
		ui.screen, ui.interactive = newTerminalScreen(), true
	}
	err := program.RunAll(ctx, ui.screen.run, ui.runCluster)
	if ui.cluster == nil {
		return err
	}
	return errors.Join(err, stopTasks(ui.cluster, interrupts), ui.cluster.Close())
}

// stopTasks stops the tasks of a cluster gracefully. It returns early after an interrupt, other than
// the one that ended the session and its echoes. interrupts holds those received during the session.
func stopTasks(c *local.Cluster, interrupts <-chan os.Signal) error {
	if len(interrupts) > 0 {
		first := <-interrupts
		if second := stopsignal.DiscardEchoes(context.Background(), first, interrupts); second != nil {
			return nil
		}
	}
	ctx, stop := signal.NotifyContext(context.Background(), unix.SIGINT, unix.SIGTERM)
	defer stop()
	return c.StopTasks(ctx, func(tasks int) {
		newLineScreen().printLine(fmt.Sprintf("stopping %s; press Ctrl-C to kill instead", text.Count(tasks, "task")), true)
	})
}

// runCluster starts the cluster and runs its jobs.
func (s *session) runCluster(ctx context.Context) error {
	s.OnChange = func(message string, agents []local.Agent) {
		s.printLine(message, true)
		s.setAgents(agents)
	}
	s.Warn = func(format string, args ...any) { s.printLine(fmt.Sprintf(format, args...), true) }
	// Without a scope the agents use cgroups if they can, as on a host without systemd.
	_ = launch.EnterScope(ctx, launch.IsolationAuto, cgroup.Weights{})
	c, err := local.Start(ctx, s.Config)
	if err != nil {
		return err
	}
	s.cluster = c
	s.printLine(describeCluster(c), false)
	if c.URL() != "http://"+clientAddress(api.DefaultListen) {
		s.printLine("to use this cluster from another shell, run: export DEWAR_SCHEDULER="+c.URL(), true)
	}
	s.printLine("web UI: "+c.URL()+" (read-only); to sign in, run: dewar open --cluster", false)
	s.setAgents(c.Agents())
	s.setCluster(c)

	demo := &recoveryDemo{Cluster: c, client: &client.Client{URLs: []string{c.URL()}}, report: s.printLine, show: s.setChecklist, next: s.nextCommand()}
	watch := local.Watcher{Client: demo.client, OnEvent: s.printEvent}
	if s.interactive { // nothing else uses the statuses, and fetching them slows the cluster down
		watch.OnJobs = s.setJobs
	}
	return program.RunAll(ctx, watch.Run, func(ctx context.Context) error {
		if err := s.createJobs(ctx, c); err != nil {
			return err
		}
		var demoErr error
		if s.demo {
			demoErr = demo.run(ctx)
		}
		if demoErr != nil && s.interactive {
			s.printLine(demoErr.Error(), true)
		}
		if s.interactive || !s.demo {
			<-ctx.Done()
		}
		return demoErr
	})
}

// nextCommand suggests what to run after the demo. After "make run", dewar is not in PATH.
func (s *session) nextCommand() string {
	dewar := "dewar"
	if _, err := exec.LookPath(dewar); err != nil {
		dewar = s.dewar
		if cwd, err := os.Getwd(); err == nil && strings.HasPrefix(dewar, cwd+"/") {
			dewar = "." + strings.TrimPrefix(dewar, cwd)
		}
	}
	if s.interactive {
		return "Next, in another terminal: " + dewar + " open --cluster"
	}
	return "Next, keep a cluster running: " + dewar + " local " + strings.Join(s.files, " ")
}

// describeCluster describes the cluster in one line.
func describeCluster(c *local.Cluster) string {
	return fmt.Sprintf("%s in %s, scheduler at %s", text.Count(len(c.Agents()), "agent"), c.Dir(), c.URL())
}

// printEvent reports state changes of tasks, except for intermediate states.
func (s *session) printEvent(e v1.Event) {
	for i := range e.Tasks {
		if e.Tasks[i].Since.Before(e.At) {
			continue // the state has not changed
		}
		switch e.Tasks[i].Status {
		case v1.TaskPending, v1.TaskAssigned, v1.TaskStarting, v1.TaskKilling:
		default:
			s.printLine(jobs.Task(&e.Tasks[i]), false)
		}
	}
}

// createJobs submits the jobs of all files with `dewar job create`, as a user would. A job that
// already exists is not an error.
func (s *session) createJobs(ctx context.Context, c *local.Cluster) error {
	const exitExists, exitInvalid = 5, 100
	for _, file := range s.files {
		cmd := exec.CommandContext(ctx, s.dewar, "job", "create", file)
		cmd.Env = append(os.Environ(), "DEWAR_SCHEDULER="+c.URL(), "DEWAR_TOKEN_FILE="+c.TokenFile())
		output, err := cmd.CombinedOutput()
		if err != nil && ctx.Err() != nil {
			return nil
		}
		if err != nil && cmd.ProcessState.ExitCode() != exitExists {
			err = fmt.Errorf("create the jobs of %s: %w: %s", file, err, strings.TrimSpace(string(output)))
			if cmd.ProcessState.ExitCode() == exitInvalid {
				err = program.UsageError(err)
			}
			return err
		}
		for line := range strings.Lines(string(output)) {
			s.printLine(strings.TrimPrefix(strings.TrimSpace(line), "dewar: "), false)
		}
	}
	return nil
}
