package cluster

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing/synctest"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
)

// observer is what a history knows from the leader's public API.
type observer struct {
	leader        *Node // whose events are followed; nil if there is none
	stopFollowing func()
	events        chan v1.Event
	arrived       chan struct{} // signaled after an event
	cursor        string
	backlog       []v1.Event      // decisions that wait until a leader shows the state that they resulted in
	stale         map[string]bool // the jobs with events since the last refresh; "" stands for all
	lastStep      time.Time

	jobs      map[string]*job
	active    []v1.Task
	endpoints []v1.Endpoint
	volumes   []v1.Volume
	drains    map[string]v1.Drain
	quota     v1.Quota // of the role www; its Role is empty until a quota has been set

	configs         map[int64]*task.Job  // by the time of submission
	status          map[string]string    // of each task, as of the last handled event
	stops           map[string]*stop     // by task ID
	preemptions     map[string]string    // by the ID of a pending task, the host on which it has preempted others
	keptFor         map[string]string    // by host, the job that has last preempted tasks there
	drainChanged    map[string]time.Time // by host
	removedVolumes  map[string]bool      // IDs of the volumes that a user has deleted
	volumesChanged  map[string]time.Time // by job or "", when a user last removed, confirmed or chose a volume
	choices         map[string]*choice   // by instance, the latest
	chosen          map[string]*choice   // by task ID, that of its instance when it was assigned
	intents         map[string]*intent   // by job
	commanded       map[string]time.Time // by job, the time of the last command
	drained         map[string]bool      // by host, according to the commands
	assigned        map[string]v1.Task   // by ID, as of its assignment
	lost            map[string]time.Time // by task ID, when the scheduler last lost contact
	pendingSince    map[string]time.Time // by instance, until it is assigned
	failedUpdates   map[string]bool      // IDs of the tasks that have failed an update
	checkedLaunches int                  // index into Cluster.tasks
	restored        bool
	forgotAt        time.Time // when events were last hidden, as by a restore

	scheduleChanged time.Time // when a user last did something that may cancel a due time of a cron job
}

// job is the state of a job.
type job struct {
	*v1.JobStatus
	revisions    []v1.Revision
	update       *v1.Update // the latest, or nil
	why          *v1.Why    // as of the current step; nil if there is nothing to explain
	runs         []v1.CronRun
	wantedBefore int // instances that should run, before the last refresh
	rollout      rollout
	maxBudget    int // the largest restart budget that it has had
}

// detail has the fields of v1.Event.Detail that the checks use.
type detail struct {
	Status    string
	Job       json.RawMessage // a key or a configuration
	Instances json.RawMessage // a list or a number
	AtOnce    int             `json:"at_once"`
	Now       bool
	Task      string
	Victims   []string
	Stop      []struct { // of a restart
		Instance int
		Was      string
	}
	Volume       json.RawMessage
	Abandon      bool
	Action       string
	Force        bool
	Watch        []int // skipped instances that have been placed
	Overlap      []int // instances whose replacements a restart starts first
	Hosts        []string
	OnlySchedule bool `json:"only_schedule"`
	RevertsTo    int  `json:"reverts_to"`
}

func (d detail) jobKey() string {
	if key := decode[string](d.Job); key != "" || d.Job == nil {
		return key
	}
	return jobKey(decode[struct{ Name string }](d.Job).Name)
}

// decode returns the zero value if data has another type.
func decode[T any](data json.RawMessage) (v T) {
	_ = json.Unmarshal(data, &v)
	return v
}

func (h *history) startObserver() {
	h.observer = observer{
		stopFollowing: func() {}, events: make(chan v1.Event, 1000), arrived: make(chan struct{}, 1), cursor: "0", lastStep: time.Now(),
		stale: map[string]bool{}, jobs: map[string]*job{}, configs: map[int64]*task.Job{}, status: map[string]string{}, stops: map[string]*stop{}, preemptions: map[string]string{},
		drainChanged: map[string]time.Time{}, removedVolumes: map[string]bool{}, volumesChanged: map[string]time.Time{},
		keptFor: map[string]string{}, commanded: map[string]time.Time{}, failedUpdates: map[string]bool{}, choices: map[string]*choice{}, chosen: map[string]*choice{},
		intents: map[string]*intent{}, drained: map[string]bool{}, assigned: map[string]v1.Task{}, lost: map[string]time.Time{}, pendingSince: map[string]time.Time{},
	}
	if h.sent != nil {
		dial := h.Client.Dial
		h.Client.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := dial(ctx, network, address)
			return &tappedConn{Conn: conn, report: h.sent}, err
		}
	}
	h.HTTP.Timeout = time.Second
	h.findLeader()
}

// tappedConn reports the first line of each request that succeeds.
type tappedConn struct {
	net.Conn
	report  func(string)
	request atomic.Pointer[string] // the latest
}

func (c *tappedConn) Write(p []byte) (int, error) {
	if request, _, found := strings.Cut(string(p), " HTTP/1.1\r\n"); found {
		c.request.Store(&request)
	}
	return c.Conn.Write(p)
}

func (c *tappedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if bytes.HasPrefix(p[:n], []byte("HTTP/1.1 2")) {
		c.report(*c.request.Load())
	}
	return n, err
}

// findLeader follows the events of the leader, unless it does already.
func (h *history) findLeader() {
	if h.leader != nil && h.get("/leader", &v1.Health{}) {
		return
	}
	h.stopFollowing()
	for len(h.events) > 0 { // they are sent again
		<-h.events
	}
	if h.leader = h.Leader(); h.leader == nil {
		return
	}
	ctx, cancel := context.WithCancel(h.t.Context())
	h.stopFollowing = func() {
		cancel()
		synctest.Wait()
	}
	follower := &client.Client{URLs: []string{h.leader.URL}, Dial: h.Net.Host("client").Dial, RetryTimeout: time.Hour}
	go func(cursor string) {
		for ctx.Err() == nil {
			err := follower.Follow(ctx, cursor, "", func(e v1.Event) error {
				cursor = e.Cursor
				h.pushEvent(e)
				return nil
			})
			if status, ok := errors.AsType[*client.StatusError](err); ok && status.Code == http.StatusGone {
				cursor = ""
				h.pushEvent(v1.Event{Kind: "restored"})
			}
			time.Sleep(time.Millisecond)
		}
	}(h.cursor)
}

func (h *history) pushEvent(e v1.Event) {
	h.events <- e
	select {
	case h.arrived <- struct{}{}:
	default:
	}
}

// get decodes the leader's response, and reports whether that succeeded.
func (h *history) get(path string, v any) bool {
	if h.leader == nil {
		return false
	}
	status, body := h.Get(h.leader.URL + path)
	return status == http.StatusOK && json.Unmarshal([]byte(body), v) == nil
}

// handleEvents takes the events that have arrived, and checks the decisions among them.
func (h *history) handleEvents() {
	synctest.Wait()
	events := h.backlog
	decisions := len(events) > 0
	for len(h.events) > 0 {
		e := <-h.events
		events = append(events, e)
		h.cursor = e.Cursor
		h.mu.Lock()
		h.markStale(e)
		h.mu.Unlock()
		if e.Kind == v1.EventCreated || e.Kind == v1.EventUpdated {
			h.configs[e.At.UnixNano()] = decode[*task.Job](decode[detail](e.Detail).Job)
		}
		stops := slices.ContainsFunc(e.Tasks, func(t v1.Task) bool {
			updating := h.jobs[t.Job] != nil && h.jobs[t.Job].isUpdating() // with overlap, a new task is the decision
			return (t.Status == v1.TaskKilling && h.stops[t.ID] == nil) || (updating && h.status[t.ID] == "")
		})
		decisions = decisions || stops || len(e.Changes) > 0 || e.By != "" || e.Kind == "restored" || e.Kind == v1.EventUpdateAdvanced
		if e.Kind != v1.EventReported && e.Kind != v1.EventWoken && e.Kind != v1.EventAssigned {
			h.Logf("event %s %.200s", e.Kind, e.Detail)
		}
	}
	if decisions && !h.refresh() {
		h.backlog = events
		return
	}
	h.backlog = nil
	h.mu.Lock()
	defer h.mu.Unlock()
	for i, e := range events {
		h.handleEvent(e, func(key string) bool {
			return h.jobs[key] != nil && !slices.ContainsFunc(events[i+1:], func(next v1.Event) bool { return next.At.After(e.At) && changesRules(next, key) })
		})
	}
}

// changesRules reports whether an event changes the settings, the update or the drains by which the
// decisions about a job are judged.
func changesRules(e v1.Event, key string) bool {
	concerns := func(c v1.Change) bool {
		return (c.About == v1.AboutUpdate && c.Job == key) || (c.About == v1.AboutHost && c.Status != v1.HostDrained)
	}
	return e.Kind == "restored" || slices.ContainsFunc(e.Changes, concerns) || (e.By != "" && decode[detail](e.Detail).jobKey() == key)
}

func (h *history) markStale(e v1.Event) {
	if e.By != "" || len(e.Changes) > 0 || len(e.Tasks) == 0 && e.Kind != v1.EventReported {
		h.stale[""] = true
	}
	if e.Kind == v1.EventQuotaSet {
		h.quota.Role = "www"
	}
	for _, t := range e.Tasks {
		h.stale[t.Job] = true
	}
	if t := h.find(decode[detail](e.Detail).Task); t != nil {
		h.stale[t.Job] = true
	}
}

// handleEvent records an event. It is judged for the jobs whose rules have not changed since.
func (h *history) handleEvent(e v1.Event, canJudge func(job string) bool) {
	d := decode[detail](e.Detail)
	key, instances := decode[string](d.Job), decode[[]int](d.Instances)
	if slices.Contains([]string{v1.EventCreated, v1.EventUpdated, v1.EventCronControlled, "restored"}, e.Kind) {
		h.scheduleChanged = time.Now()
	}
	h.recordCommand(e, d)
	switch {
	case e.Kind == "restored":
		h.forgotAt = time.Now()
		clear(h.pendingSince)
		clear(h.status)
		clear(h.stops)
		clear(h.choices)
		clear(h.preemptions)
		for _, j := range h.jobs {
			j.rollout = rollout{}
		}
	case e.Kind == v1.EventReported && d.Status == v1.TaskPartitioned && h.stops[d.Task] == nil: // the same event may stop the task
		h.recordLoss(d.Task, e.At)
		h.status[d.Task] = d.Status
	case e.Kind == v1.EventRestarted && h.jobs[key] != nil:
		previous := h.jobs[key].rollout
		earlier := previous.replaced
		for i, r := range previous.earlier {
			earlier[i] = cmp.Or(earlier[i], r)
		}
		h.jobs[key].rollout = rollout{earlier: earlier, began: e.At, named: instances, batchSize: max(1, d.AtOnce), replaced: map[int]replacement{}, overlaps: map[int]time.Time{}}
	case e.Kind == v1.EventRestartAdvanced && h.jobs[key] != nil && h.jobs[key].rollout.overlaps != nil:
		for _, i := range d.Overlap {
			h.jobs[key].rollout.overlaps[i] = e.At
		}
	case strings.HasPrefix(e.Kind, "volume") && e.By != "":
		h.volumesChanged[key] = e.At
		h.recordChoice(e, decode[string](d.Volume), d.Abandon)
	}
	for key, in := range h.intents {
		if in.update != nil {
			h.followUpdate(h.jobs[key], in, e, canJudge(key))
		}
	}
	for _, change := range e.Changes {
		h.logLocked("%s", describeChange(change))
		if change.About == v1.AboutHost && (change.Status != v1.HostDrained || e.Kind == v1.EventDrained) { // a repeated drain replaces the deadline
			h.drainChanged[change.Host] = e.At
		}
		switch j := h.jobs[change.Job]; {
		case !canJudge(change.Job):
		case change.About == v1.AboutUpdate:
			h.checkUpdateResult(j, change.Status, e.At)
		case change.About == v1.AboutRestart && change.Status == "failed" && e.By == "":
			h.checkRestartFailure(j, e.At)
		}
	}
	for _, t := range e.Tasks {
		h.logLocked("%s", describeTask(t))
		if t.Status == v1.TaskKilling && h.stops[t.ID] == nil {
			h.stops[t.ID] = &stop{task: t, at: e.At}
			if canJudge(t.Job) {
				h.checkStop(h.jobs[t.Job], t, e)
			}
		}
		if h.status[t.ID] != t.Status {
			h.recordTransition(t, e.At)
		}
		h.status[t.ID] = t.Status
	}
	for _, change := range e.Changes {
		switch in := h.intents[change.Job]; {
		case in == nil:
		case change.About == v1.AboutUpdate && in.update != nil:
			in.setUpdateStatus(change.Status, e.At)
		case change.About == v1.AboutRestart && change.Status == "failed":
			in.endRestart()
		}
	}
	for _, s := range d.Stop {
		if j := h.jobs[key]; j != nil && j.rollout.replaced != nil && s.Was == "ready" && j.rollout.replaced[s.Instance].at.Before(e.At) { // a drain has stopped it first
			j.rollout.remember(s.Instance, e.At)
		}
	}
	for _, s := range h.stops { // the task may still be on its way to the host
		switch t := s.task; {
		case slices.Contains(d.Victims, t.ID):
			s.preempted = cmp.Or(s.preempted, e.At)
			h.preemptions[d.Task] = t.Host
			if i := slices.IndexFunc(h.active, func(other v1.Task) bool { return other.ID == d.Task }); i >= 0 {
				h.keptFor[t.Host] = h.active[i].Job
			}
		case d.Now && t.Job == key && (len(instances) == 0 || slices.Contains(instances, t.Instance)):
			s.killedNow = cmp.Or(s.killedNow, e.At)
		}
	}
}

// recordTransition records and checks the new status of a task.
func (h *history) recordTransition(t v1.Task, at time.Time) {
	instance := instanceKey(t.Job, t.Instance)
	if t.Status != v1.TaskPending && h.status[t.ID] == v1.TaskPending {
		delete(h.pendingSince, instance)
	}
	switch t.Status {
	case v1.TaskPending:
		h.pendingSince[instance] = at
	case v1.TaskAssigned:
		h.chosen[t.ID] = h.choices[instance]
		if previous := h.status[t.ID]; previous == v1.TaskPending || previous == "" { // a restore clears the statuses
			h.assigned[t.ID] = t
			if h.drained[t.Host] {
				h.failf("%s was placed on the drained host %s", t.ID, t.Host)
			}
		}
	case v1.TaskLost:
		h.checkPartitionPolicy(t, at)
		h.recordLoss(t.ID, at)
	}
}

// refresh reads from the leader what may have changed, and reports whether that succeeded.
func (h *history) refresh() bool {
	if len(h.stale) == 0 {
		return true
	}
	var all struct { // the lists have different keys
		v1.Jobs
		v1.Tasks
		v1.Endpoints
		v1.Volumes
		v1.Drains
		v1.Quotas
	}
	paths := []string{"/v1/tasks?status=active", "/v1/endpoints", "/v1/jobs", "/v1/volumes", "/v1/cluster/drains"}
	if h.quota.Role != "" {
		paths = append(paths, "/v1/quotas?role="+h.quota.Role)
	}
	if slices.ContainsFunc(paths, func(path string) bool { return !h.get(path, &all) }) {
		return false
	}
	jobs := map[string]*job{}
	for _, summary := range all.Jobs.Jobs {
		j := cmp.Or(h.jobs[summary.Key], &job{JobStatus: &v1.JobStatus{}})
		if (h.stale[summary.Key] || h.stale[""]) && !h.refreshJob(j, "/v1/jobs/"+summary.Key) {
			return false
		}
		jobs[summary.Key] = j
	}
	h.jobs = jobs
	h.active = all.Tasks.Tasks
	h.endpoints = all.Endpoints.Endpoints
	h.volumes = all.Volumes.Volumes
	if len(all.Quotas.Quotas) > 0 {
		h.quota = all.Quotas.Quotas[0]
	}
	h.drains = map[string]v1.Drain{}
	for _, d := range all.Drains.Drains {
		h.drains[d.Host] = d
	}
	clear(h.stale)
	return true
}

func (h *history) refreshJob(j *job, path string) bool {
	var status v1.JobStatus
	var cron v1.Cron
	if !h.get(path, &status) || (status.Cron != "" && !h.get(path+"/cron", &cron)) {
		return false
	}
	h.cursor = cmp.Or(h.cursor, status.Cursor) // a restore leaves none, and the next stream must not miss events
	j.runs = cron.Runs
	j.wantedBefore = len(j.wanted())
	j.JobStatus = &status
	if !h.stale[""] && !j.isUpdating() {
		return true
	}
	var revisions v1.Revisions
	var updates v1.Updates
	if !h.get(path+"/revisions", &revisions) || !h.get(path+"/updates", &updates) {
		return false
	}
	j.revisions = revisions.Revisions
	j.update = nil
	if len(updates.Updates) > 0 {
		j.update = &updates.Updates[0]
	}
	return true
}

// step runs the checks that compare the scheduler's state with the truth.
func (h *history) step() {
	h.lastStep = time.Now()
	h.findLeader()
	h.handleEvents()
	observed := h.leader != nil && h.expectsLeader() && len(h.backlog) == 0 && h.refresh()
	for _, j := range h.jobs {
		j.why = nil
		if observed && h.isSettled() && (j.Rolling != "" || len(h.drains) > 0 || j.Health.Ready < j.Instances) {
			observed = h.get("/v1/jobs/"+j.Key+"/why", &j.why)
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if observed && !h.forgotAt.IsZero() {
		h.adoptRestoredTasks()
	}
	h.checkData()
	h.checkStopTimes()
	h.checkProcesses()
	if observed {
		h.checkState()
		if h.isSettled() {
			h.checkConvergence()
		}
	} else if h.expectsLeader() {
		h.suspect(30*time.Second, "no leader responds")
	}
	for message, s := range h.suspicions {
		if !s.renewed {
			delete(h.suspicions, message)
		}
		s.renewed = false
	}
}

// checkState runs the checks that also hold while the leader has no contact with the master.
func (h *history) checkState() {
	for _, key := range slices.Sorted(maps.Keys(h.jobs)) {
		j := h.jobs[key]
		h.checkAgreement(j)
		h.checkWanted(j)
		h.checkBudget(j)
		h.checkCron(j)
		h.checkReturned(j)
		h.checkTakedowns(j)
	}
	h.checkCommandsKept()
	h.checkLaunches()
	h.checkQuota()
}

// checkConvergence runs the checks that wait for an offer, a status update or a call to Mesos.
func (h *history) checkConvergence() {
	for _, key := range slices.Sorted(maps.Keys(h.jobs)) {
		j := h.jobs[key]
		h.checkInstances(j)
		h.checkDrainProgress(j)
		h.checkRescheduling(j)
		h.checkListing(j)
		h.checkProgress(j)
		h.checkRestartOrder(j)
		h.checkHealing(j)
		h.checkWhy(j)
	}
	h.checkPartitioned()
	h.checkPlacement()
	h.checkChoices()
	h.checkReservations()
}

// adoptRestoredTasks records the tasks whose events a restore has hidden.
func (h *history) adoptRestoredTasks() {
	for _, t := range h.active {
		h.status[t.ID] = cmp.Or(h.status[t.ID], t.Status)
		if t.Status == v1.TaskKilling && h.stops[t.ID] == nil {
			h.stops[t.ID] = &stop{task: t, at: t.Since}
		}
	}
}

// config returns a revision of a job. If its submission was not observed, the history fails.
func (h *history) config(j *job, revision int) *task.Job {
	for _, r := range j.revisions {
		if c := h.configs[r.At.UnixNano()]; r.Revision == revision && c != nil {
			return c
		}
	}
	h.failf("revision %d of %s is unknown", revision, j.Key)
	return &task.Job{Task: task.Task{Processes: []task.Process{{}}}}
}

// policyConfig returns the configuration whose policies apply: that of an update from its start until
// it rolls back.
func (h *history) policyConfig(j *job) *task.Job {
	if j.isUpdating() && !j.rolledBack() {
		return h.config(j, j.update.Revision)
	}
	return h.config(j, j.Revision)
}

func updateConfig(c *task.Job) task.UpdateConfig {
	return *cmp.Or(c.Update, new(task.DefaultUpdateConfig()))
}

func (j *job) isUpdating() bool { return j.update != nil && !j.update.Over }

// rolledBack reports whether the latest update has begun to roll back.
func (j *job) rolledBack() bool {
	return j.update != nil && slices.ContainsFunc(j.update.Steps, func(s v1.UpdateStep) bool { return s.Status == v1.UpdateRollingBack })
}

// wanted returns the instances that should run. checkInstances compares them with the commands.
func (j *job) wanted() (instances []int) {
	for _, inst := range j.Each {
		if inst.Wanted == v1.InstanceRunning {
			instances = append(instances, inst.Instance)
		}
	}
	return instances
}
