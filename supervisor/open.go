package supervisor

import (
	"cmp"

	"github.com/dewarhq/dewar/healthcheck"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// open reads task.json and the journal, and makes the sandbox. The error is an
// *unusable if the task has to go into quarantine.
func (s *supervisor) open() error {
	data, err := readTask(s.Dir)
	if err != nil {
		return err
	}
	launch, err := task.ReadLaunch(data)
	if err != nil {
		return &unusable{what: "task.json", err: err}
	}
	if launch.Path == "" { // launched by an older version, which did not write these down
		launch.Path, launch.Lang, launch.TZ = s.Path, s.Lang, s.TZ
	}
	s.launch = newLaunched(s.Dir, launch)
	s.launch.useSecrets(cmp.Or(s.SecretsDir, SecretsDir))
	if s.journal, err = openJournal(&s.Config, &s.launch); err != nil {
		return err
	}
	s.machine = s.journal.machine
	return s.prepareSandbox()
}

// makeParts makes the parts of the supervisor that need the task and its machine. In
// quarantine there may be neither.
func (s *supervisor) makeParts() {
	t := drivenTask{&s.Config, &s.launch, s.machine, s.until}
	s.groups = newControlGroups(t, s.recordUndead)
	s.groups.open(s.boot)
	s.upgrade = upgrade{drivenTask: t, shim: &s.shim, answers: make(chan successor, 1)}
	s.askers = askers{drivenTask: t, tree: func() *cgroup.Tree { return s.groups.tree }}
	s.notifier = newNotifier(t, &s.askers)
	s.cleanup = cleanup{Config: &s.Config, launch: &s.launch, shim: &s.shim, control: &s.control, upgrade: &s.upgrade, groups: s.groups, notifier: s.notifier}
	s.disk = diskLimit{drivenTask: t}
	s.starts = newStarts(t, s.journal, &s.shim, s.groups, &s.disk)
	s.hooks = lifecycleHooks{drivenTask: t, askers: &s.askers, open: make(map[any]healthcheck.Asker), results: make(chan machine.Record)}
	s.evidence = evidenceBundles{
		drivenTask: t, askers: &s.askers, open: make(map[subject]*bundle), done: make(chan *bundle), slots: make(chan struct{}, evidenceAtOnce),
	}
	s.checks = healthChecks{drivenTask: t, askers: &s.askers, asked: make(map[machine.CheckID]*asked), pressures: make(map[string]*pressure)}
}

// rebooted reports whether the machine was restarted since the task was last taken up.
func (s *supervisor) rebooted() bool {
	last := s.machine.BootID()
	return last != "" && last != s.boot
}

// prepareSandbox makes the sandbox. If this machine does not know the task's user, or has no
// range of ids for it, the supervisor goes on without, and each run reports the error.
func (s *supervisor) prepareSandbox() error {
	if s.machine.Phase().Over() {
		return nil
	}
	if _, err := s.launch.user(&task.Process{}); err != nil {
		s.log("the sandbox is left as it is: %v", err)
		s.launch.postponeSandbox()
		return nil
	}
	s.launch.noteInstalled(s.ContainerBinary)
	return s.launch.makeSandbox()
}

// postponeSandbox has the sandbox made before the first run that can start.
func (l *launched) postponeSandbox() { l.noSandbox = true }

func (l *launched) makeSandbox() error {
	owner, err := l.user(&task.Process{})
	if err != nil {
		return err
	}
	shared := false
	for _, p := range l.processes {
		shared = shared || p.User != "" && p.User != l.User
		if u := l.private; u != nil {
			shared = shared || u.inside[p.Name].UID != u.inside[""].UID
		}
	}
	err = sandbox.Make(l.dir, owner, shared)
	l.noSandbox = err != nil
	return err
}
