package main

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

	"github.com/dewarhq/dewar/internal/cli/jobs"
	"github.com/dewarhq/dewar/internal/launch"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/scheduler/local"
)

// screen displays a cluster. Its methods may be called from any goroutine.
type screen interface {
	run(context.Context) error // returns when the user closes the screen or ctx ends
	say(text string, loud bool)
	agents([]local.Agent)
	jobs([]v1.JobStatus)
	shows(*local.Cluster) // sets the cluster to show, on which the keys also act
}

// play runs a local cluster and shows it on a screen.
type play struct {
	*localSettings
	screen
	stays bool // run until the user ends it, also after a demonstration
}

func (s *localSettings) play(ctx context.Context) error {
	ctx, stop := signal.NotifyContext(ctx, unix.SIGHUP) // the terminal is closed
	defer stop()
	// Without this we would die when the reader of the output goes away, and leave the
	// cluster behind. The signal itself says nothing: connections that break cause it, too.
	signal.Notify(make(chan os.Signal, 1), unix.SIGPIPE)
	p := &play{localSettings: s, screen: newLines()}
	if term.IsTerminal(int(os.Stdout.Fd())) && term.IsTerminal(int(os.Stdin.Fd())) && os.Getenv("TERM") != "dumb" {
		p.screen, p.stays = newPicture(), true
	}
	return together(ctx, p.screen.run, p.cluster)
}

// cluster starts the cluster, runs its jobs and closes it.
func (p *play) cluster(ctx context.Context) (err error) {
	p.OnChange = func(said string, agents []local.Agent) {
		p.say(said, true)
		p.agents(agents)
	}
	// Without a scope the agents use control groups if they can, as on a machine
	// without systemd.
	_ = launch.EnterScope(ctx, launch.IsolationAuto)
	c, err := local.Start(ctx, p.Config)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	p.say(about(c), false)
	if c.URL() != "http://"+address() {
		p.say("to use it from another shell: export DEWAR_SCHEDULER="+c.URL(), true)
	}
	p.say("in a browser: "+c.URL()+"; with logs and changes: dewar open --cluster", false)
	p.agents(c.Agents())
	p.shows(c)

	h := &healer{Cluster: c, client: &client.Client{URLs: []string{c.URL()}}, say: p.say, news: make(chan []v1.JobStatus, 1)}
	watch := local.Watch{Client: h.client, Event: p.tell, Jobs: func(all []v1.JobStatus) {
		p.jobs(all)
		h.hear(all)
	}}
	return together(ctx, watch.Run, func(ctx context.Context) error {
		if err := p.create(ctx, c); err != nil {
			return err
		}
		var sick error
		if p.demo {
			sick = h.run(ctx)
		}
		if sick != nil && p.stays {
			p.say(sick.Error(), true)
		}
		if p.stays || !p.demo {
			<-ctx.Done()
		}
		return sick
	})
}

// about describes the cluster in one line.
func about(c *local.Cluster) string {
	return fmt.Sprintf("%d agents below %s, scheduler at %s", len(c.Agents()), c.Dir(), c.URL())
}

// tell reports changes of tasks, but not intermediate states.
func (p *play) tell(e v1.Event) {
	for i := range e.Tasks {
		if e.Tasks[i].Since.Before(e.At) {
			continue // it is as before
		}
		switch e.Tasks[i].Status {
		case "PENDING", "ASSIGNED", "STARTING", "KILLING":
		default:
			p.say(jobs.Task(&e.Tasks[i]), false)
		}
	}
}

// create submits the jobs of all files with `dewar job create`, as a user would. A job
// that already exists is no error.
func (p *play) create(ctx context.Context, c *local.Cluster) error {
	const there, wrong = 5, 100
	for _, file := range p.files {
		cmd := exec.CommandContext(ctx, p.dewar, "job", "create", file)
		cmd.Env = append(os.Environ(), "DEWAR_SCHEDULER="+c.URL(), "DEWAR_TOKEN_FILE="+c.TokenFile()) // an older dewar does not find the token by itself
		said, err := cmd.CombinedOutput()
		if err != nil && ctx.Err() != nil {
			return nil
		}
		if err != nil && cmd.ProcessState.ExitCode() != there {
			err = fmt.Errorf("create the jobs of %s: %w: %s", file, err, strings.TrimSpace(string(said)))
			if cmd.ProcessState.ExitCode() == wrong {
				err = misuse(err)
			}
			return err
		}
		for line := range strings.Lines(string(said)) {
			p.say(strings.TrimPrefix(strings.TrimSpace(line), "dewar: "), false)
		}
	}
	return nil
}
