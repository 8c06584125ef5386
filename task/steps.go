package task

// StepKind says whether a deployment waits for a process to finish. A step, such as a migration or a smoke
// test, can still fail a release whose server is already up. A task file does not mark steps, and a plain
// worker looks like one, so a process is a step only if something shows that it will finish.
type StepKind uint8

const (
	// NotStep is a process with a restart policy or a check, or one whose failure would not end the task.
	NotStep StepKind = iota

	// PossibleStep is a step only if it has succeeded in the task that a deployment on a host replaces.
	PossibleStep

	// DeclaredStep has max_runtime, or another process waits for it to finish.
	DeclaredStep
)

// StepKind returns the kind of one of the task's processes. isAwaited is true if another process waits
// for it to finish.
func (t *Task) StepKind(p *Process, isAwaited bool) StepKind {
	hasRestartPolicy := p.Daemon || p.MaxFailures <= 0
	failsTask := !p.Ephemeral && !p.Final && t.MaxFailures == 1
	switch {
	case hasRestartPolicy || len(p.Checks) > 0 || !failsTask:
		return NotStep
	case isAwaited || p.MaxRuntime > 0:
		return DeclaredStep
	}
	return PossibleStep
}

// HasStepBesideServer reports whether AwaitSteps suits the task: it has a DeclaredStep, and another
// process that may keep it running afterward.
func (t *Task) HasStepBesideServer() bool {
	awaited := t.AwaitedProcesses()
	hasStep := false
	hasServer := false
	for i := range t.Processes {
		p := &t.Processes[i]
		if t.StepKind(p, awaited[p.Name]) == DeclaredStep {
			hasStep = true
		} else if !p.Ephemeral && !p.Final {
			hasServer = true
		}
	}
	return hasStep && hasServer
}

// AwaitedProcesses returns the names of the processes for whose success or exit another one waits.
func (t *Task) AwaitedProcesses() map[string]bool {
	awaited := make(map[string]bool)
	for _, edges := range t.Edges() {
		for _, edge := range edges {
			if edge.When == WhenSuccess || edge.When == WhenExit {
				awaited[edge.Process] = true
			}
		}
	}
	return awaited
}
