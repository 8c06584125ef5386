package cluster_test

import (
	"cmp"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
)

// release is a scripted update of web from version v1 to v2, with what its processes must do.
type release struct {
	name          string
	hosts         int
	before, after string                          // the fields of the job
	prepare       func(fixture)                   // runs before the update
	events        map[time.Duration]func(fixture) // by the time since the update began, in whole seconds
	command       string                          // default "job update --wait"
	instances     string                          // the named ones, such as "/0"

	status     int           // of the command
	output     string        // a part of what it prints
	took       time.Duration // if set, how long it takes, give or take a minute
	fewest     int           // the minimum number of ready instances at any time
	readyAtEnd string        // the version of each ready instance two minutes after the last event
}

// checked returns a service with checks that has the given fields and CPUs.
func checked(fields, cpu, behavior string) string {
	return fields + ", " + strings.Replace(cluster.Service(behavior), "cpu: 1,", "cpu: "+cpu+",", 1)
}

// restartless is like checked, but the task fails when its process exits.
func restartless(fields, cpu, behavior string) string {
	return strings.Replace(checked(fields, cpu, behavior), "restart: always, ", "", 1)
}

// at returns a single event.
func at(after time.Duration, event func(fixture)) map[time.Duration]func(fixture) {
	return map[time.Duration]func(fixture){after: event}
}

func addHost(f fixture) { f.AddHost() }

// dewar returns an event that runs a command, which must succeed.
func dewar(command string) func(fixture) {
	return func(f fixture) { f.Dewar(strings.Fields(command)...) }
}

// readyVersions returns the version of each ready task of a job.
func (f fixture) readyVersions(job string) string {
	var versions []string
	for _, task := range f.Tasks(job) {
		for _, version := range []string{"v1", "v2"} {
			if task.Health().Ready && hasWord(task, version) {
				versions = append(versions, version)
			}
		}
	}
	return strings.Join(versions, " ")
}

func runReleases(t *testing.T, releases []release) {
	for _, r := range releases {
		t.Run(r.name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: cmp.Or(r.hosts, 1), SlowRaft: true}, r.check)
		})
	}
}

func (r release) check(f fixture) {
	f.Dewar("job", "create", f.JobFile("web", r.before))
	time.Sleep(time.Minute)
	if r.prepare != nil {
		r.prepare(f)
	}
	command := cmp.Or(r.command, "job update --wait") + " " + f.JobFile("web", r.after)
	if r.instances != "" {
		command += " " + web + r.instances
	}
	began := time.Now()
	in := f.invoke(command)
	r.observe(f, in)

	f.expectResult(in, r.status, r.output)
	if took := in.ended.Sub(began); r.took > 0 && (took-r.took).Abs() > time.Minute {
		f.Errorf("the command took %v, want %v", took, r.took)
	}
	if got := f.readyVersions(web); got != r.readyAtEnd {
		f.Errorf("the ready tasks have the versions %q, want %q", got, r.readyAtEnd)
	}
}

// observe runs the events, and checks the tasks every second until two minutes after those and the command.
func (r release) observe(f fixture, in *invocation) {
	const settleTime = 2 * time.Minute
	end := settleTime
	for after := range r.events {
		end = max(end, after+settleTime)
	}
	for elapsed := time.Second; elapsed < end; elapsed += time.Second {
		time.Sleep(time.Second)
		select {
		case <-in.done:
		default:
			end = max(end, elapsed+settleTime)
		}
		if elapsed > 2*time.Hour {
			f.Fatal("the command does not end")
		}
		if ready := f.countReady(web); ready < r.fewest {
			f.Fatalf("after %v, %d instances are ready, want at least %d", elapsed, ready, r.fewest)
		}
		tasks := f.Tasks(web)
		for i := 1; i < len(tasks); i++ {
			if tasks[i].Instance == tasks[i-1].Instance && !strings.Contains(r.after, "overlap") {
				f.Fatalf("after %v, one instance has two of the tasks %v", elapsed, tasks)
			}
		}
		if event := r.events[elapsed]; event != nil {
			event(f)
		}
	}
}
