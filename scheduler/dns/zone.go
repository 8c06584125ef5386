package dns

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/query"
)

const (
	taskPrefix = "task-"
	jobLabels  = 3
	allLabel   = "all" // below it, names include the instances that are not listed
)

// node is what a name in the zone refers to.
type node struct {
	exists  bool     // the name exists, although it may have no records
	port    string   // set for an SRV name
	job     string   // for an SRV name, the labels of the job
	targets []target // what its records describe
}

// target is an instance, or one of its tasks.
type target struct {
	query.Location
	isTask bool
}

// name returns the labels that precede the job's name.
func (t *target) name() string {
	if t.isTask {
		return taskLabel(t.Task) + "." + strconv.Itoa(t.Instance)
	}
	return strconv.Itoa(t.Instance)
}

// zone resolves names against a state. It is safe for concurrent use.
type zone struct {
	mu    sync.Mutex
	jobs  map[fsm.Key]bool   // the jobs that names was built from
	names map[string]fsm.Key // by name below the domain; the parents of jobs have no key
}

// lookup returns the node of a name. labels are lowercase and exclude the domain.
func (z *zone) lookup(s *fsm.State, labels []string) node {
	if len(labels) == 0 {
		return node{exists: true}
	}
	if len(labels) < jobLabels {
		_, exists := z.find(s, labels)
		return node{exists: exists}
	}
	prefix := labels[:len(labels)-jobLabels]
	job := z.job(s, labels[len(prefix):])
	all := len(prefix) > 0 && prefix[len(prefix)-1] == allLabel
	if all {
		prefix = prefix[:len(prefix)-1]
	}
	switch {
	case job == nil || len(prefix) > 2:
		return node{}
	case len(prefix) == 0:
		return node{exists: true, targets: jobTargets(s, job, all)}
	case prefix[len(prefix)-1] == "_tcp":
		n := serviceNode(s, job, prefix, all)
		n.job = strings.Join(labels[len(labels)-jobLabels:], ".")
		return n
	case all:
		return node{}
	}
	return instanceNode(s, job, prefix)
}

// job returns the job with the labels NAME, ENV and ROLE, or nil.
func (z *zone) job(s *fsm.State, labels []string) *fsm.Job {
	if slices.ContainsFunc(labels, isHashed) {
		key, _ := z.find(s, labels)
		return s.Jobs[key]
	}
	if slices.ContainsFunc(labels, func(label string) bool { return Label(label) != label }) {
		return nil
	}
	return s.Jobs[fsm.Key(labels[2]+"/"+labels[1]+"/"+labels[0])]
}

// find looks up a name that cannot be converted to a job key. It takes time linear in the number
// of jobs, because the state does not report when they change.
func (z *zone) find(s *fsm.State, labels []string) (key fsm.Key, exists bool) {
	z.mu.Lock()
	defer z.mu.Unlock()
	if !maps.EqualFunc(z.jobs, s.Jobs, func(bool, *fsm.Job) bool { return true }) {
		z.index(s)
	}
	key, exists = z.names[strings.Join(labels, ".")]
	return key, exists
}

func (z *zone) index(s *fsm.State) {
	z.jobs, z.names = make(map[fsm.Key]bool, len(s.Jobs)), make(map[string]fsm.Key, len(s.Jobs))
	for key := range s.Jobs {
		role, environment, name := key.Parts()
		parent := Label(environment) + "." + Label(role)
		z.jobs[key] = true
		z.names[Label(role)] = ""
		z.names[parent] = ""
		z.names[Label(name)+"."+parent] = key
	}
}

// jobTargets returns the listed tasks of a job or, if all is set, each instance that has a location.
// If no task is listed, it returns the unreachable ones, which clients may still reach.
func jobTargets(s *fsm.State, job *fsm.Job, all bool) []target {
	targets := make([]target, 0, job.Size)
	if all {
		for i := range job.Size {
			if location, found := locate(s, fsm.Slot{Job: job.Key, Instance: i}); found {
				targets = append(targets, target{Location: location})
			}
		}
		return targets
	}
	for t := range s.ActiveTasks(job.Key) {
		if t.Listed() {
			targets = append(targets, target{Location: query.LocateTask(s, t), isTask: true})
		}
	}
	if len(targets) > 0 {
		return targets
	}
	for i := range job.Size {
		if t := s.UnreachableTask(fsm.Slot{Job: job.Key, Instance: i}); t != nil {
			targets = append(targets, target{Location: query.LocateTask(s, t), isTask: true})
		}
	}
	return targets
}

// locate returns the location of an instance or, until a replacement is placed, of its unreachable task.
func locate(s *fsm.State, slot fsm.Slot) (_ query.Location, found bool) {
	location, found := query.Locate(s, slot)
	if location.Task != nil {
		return location, true
	}
	if t := s.UnreachableTask(slot); t != nil {
		return query.LocateTask(s, t), true
	}
	return location, found
}

// serviceNode returns the node with the prefix _tcp or _PORT._tcp.
func serviceNode(s *fsm.State, job *fsm.Job, prefix []string, all bool) node {
	for _, config := range job.Configs {
		for _, port := range slices.Concat(config.Ports, config.Job.Task.FixedPortNames()) {
			if len(prefix) == 1 {
				return node{exists: true}
			}
			if portLabel(port) == prefix[0] {
				targets := slices.DeleteFunc(jobTargets(s, job, all), func(t target) bool { return t.Ports[port] == 0 })
				return node{exists: true, port: port, targets: targets}
			}
		}
	}
	return node{}
}

// instanceNode returns the node with the prefix N or task-T.N.
func instanceNode(s *fsm.State, job *fsm.Job, prefix []string) node {
	label := prefix[len(prefix)-1]
	instance, err := strconv.Atoi(label)
	if err != nil || instance < 0 || strconv.Itoa(instance) != label {
		return node{}
	}
	slot := fsm.Slot{Job: job.Key, Instance: instance}
	if len(prefix) == 1 {
		if location, found := locate(s, slot); found {
			return node{exists: true, targets: []target{{Location: location}}}
		}
		return node{exists: instance < job.Size}
	}
	for _, t := range append(s.ActiveTasksOf(slot), s.UnreachableTask(slot)) {
		if t != nil && t.Agent != "" && prefix[0] == taskLabel(t) {
			return node{exists: true, targets: []target{{Location: query.LocateTask(s, t), isTask: true}}}
		}
	}
	return node{}
}

func taskLabel(t *fsm.Task) string { return taskPrefix + strconv.FormatUint(t.Number, 10) }
