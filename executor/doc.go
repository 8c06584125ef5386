// Package executor is the supervisor program of a task that a Mesos agent runs. It combines the
// session with the agent and the task's supervisor (package supervisor) in one program.
//
//	agent ◀──▶ executor/agent ─reports▶ ┌──────────────────────────┐
//	                     ▲              │ loop   session.Step      │──▶ file session
//	                     └───calls──────│          record, act ────┼──▶ supervisor.Run
//	supervisor ──the task's status────▶ └──────────────────────────┘     kills, settle
//
// Its input is the agent's environment and the task's directory, which is the container's. The file
// session in that directory records what was launched, reported and acknowledged, so that a new
// executor process continues where a dead one stopped. docs/contributing/architecture.md has the steps
// from LAUNCH to TASK_RUNNING.
//
// One goroutine owns session, journal and connection. Others pull images and stop orphans. The
// supervisor's goroutine reports the task's status through a channel that holds only the latest
// value, and at the end it waits until the agent knows that status.
//
// Not in this package: what is due when (executor/session), the wire format (executor/agent), the
// meaning of a TaskInfo (executor/taskinfo), and the translation of a task's state for Mesos
// (executor/status).
package executor
