package machine

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler"

	"github.com/dewarhq/dewar/local/minimesos/link"
)

// cluster is a master with simulated agents and frameworks, which are controlled by text
// commands. Names of agents are letters, and those of frameworks are words.
type cluster struct {
	m        *Machine
	registry Registry
	start    time.Time
	now      time.Time
	masters  int
	out      strings.Builder

	hosts      map[string]*host
	frameworks map[string]*fakeFramework
	last       ConnID
	updates    int
}

type host struct {
	info       mesos.AgentInfo
	conn       ConnID
	frozen     bool
	tasks      map[string]*link.Task
	executors  []mesos.ExecutorInfo
	frameworks map[string]mesos.FrameworkInfo
}

type fakeFramework struct {
	info   mesos.FrameworkInfo
	stream string
	uuids  map[string][]byte // by task, of its last update
}

func newCluster() *cluster {
	c := &cluster{start: time.Unix(1_800_000_000, 0), hosts: map[string]*host{}, frameworks: map[string]*fakeFramework{}}
	c.now = c.start
	c.elect()
	return c
}

func (c *cluster) elect() {
	c.m = New(c.now, Config{
		ID: fmt.Sprintf("m%d", c.masters), Port: 5050, PingTimeout: 15 * time.Second, MaxPingTimeouts: 5,
		AllocationInterval: time.Second, Heartbeat: time.Hour,
	}, c.registry)
	c.masters++
}

// do executes a command: a verb, the name of an agent or framework, and arguments.
func (c *cluster) do(command string) {
	language.MustParse(command)
	words := strings.Fields(command)
	verb, who, rest := words[0], "", []string(nil)
	if len(words) > 1 {
		who, rest = words[1], words[2:]
	}
	switch {
	case verb == "wait":
		d, err := time.ParseDuration(who)
		if err != nil {
			panic(err)
		}
		c.wait(c.now.Add(d))
	case verb == "restart": // restarts the master
		c.elect()
		for _, h := range c.hosts {
			h.conn = 0
		}
		for _, f := range c.frameworks {
			f.stream = ""
		}
	case verb == "register", c.hosts[who] != nil:
		c.agent(verb, who, rest)
	case verb == "subscribe", c.frameworks[who] != nil:
		c.framework(verb, who, rest)
	default:
		panic("unknown agent or framework: " + command)
	}
}

// wait advances the time and sends each Tick that is due.
func (c *cluster) wait(until time.Time) {
	for {
		next := c.m.NextDeadline()
		if next.IsZero() || next.After(until) {
			c.now = until
			return
		}
		c.now = next
		c.step(Tick{})
	}
}

func (c *cluster) step(in Input) {
	for _, o := range c.m.Step(c.now, in) {
		switch o := o.(type) {
		case Reply:
			if o.Status >= statusBadRequest {
				c.log("answer", fmt.Sprintf("%d %s", o.Status, o.Text))
			}
		case SchedulerEvent:
			c.logEvent(o.Stream, o.Event)
		case CloseStream:
			c.log(c.frameworkName(o.Stream), "END")
		case Send:
			c.send(o.Conn, o.Message)
		}
	}
	if kept, changed := c.m.Registry(); changed {
		c.registry = kept
	}
}

func (c *cluster) log(who, text string) {
	fmt.Fprintf(&c.out, "%-6s %-7s %s\n", c.now.Sub(c.start), who, text)
}

func (c *cluster) takeOutput() string {
	defer c.out.Reset()
	return c.out.String()
}

func (c *cluster) frameworkName(stream string) string {
	name, _, _ := strings.Cut(stream, "/")
	return name
}

func (c *cluster) logEvent(stream string, e *scheduler.Event) {
	name := c.frameworkName(stream)
	f := c.frameworks[name]
	text := e.Type.String()
	switch {
	case e.Subscribed != nil:
		f.info.ID = e.Subscribed.FrameworkID
		text += " " + f.info.ID.Value
	case e.Offers != nil:
		for _, o := range e.Offers.Offers {
			text += fmt.Sprintf(" %s of %s: %s;", o.ID.Value, o.Hostname, newResourceSet(o.Resources).format(o.AllocationInfo.GetRole()))
		}
	case e.InverseOffers != nil:
		for _, o := range e.InverseOffers.InverseOffers {
			text += " " + o.OfferID.Value + " of " + o.AgentID.Value
		}
	case e.Rescind != nil:
		text += " " + e.Rescind.OfferID.Value
	case e.RescindInverseOffer != nil:
		text += " " + e.RescindInverseOffer.InverseOfferID.Value
	case e.Update != nil:
		s := e.Update.Status
		text = fmt.Sprintf("%s %s %s %s %q", text, s.TaskID.Value, s.State, s.GetReason(), s.GetMessage())
		if s.UUID != nil {
			f.uuids[s.TaskID.Value] = s.UUID
			text = fmt.Sprintf("UPDATE %s %s", s.TaskID.Value, s.State)
		}
	case e.Failure != nil:
		text += " " + e.Failure.AgentID.Value + " " + e.Failure.ExecutorID.GetValue()
	case e.Error != nil:
		text += " " + e.Error.Message
	}
	if e.Type != scheduler.Event_HEARTBEAT {
		c.log(name, text)
	}
}

// framework executes a framework command.
func (c *cluster) framework(verb, who string, rest []string) {
	f := c.frameworks[who]
	call := &scheduler.Call{}
	switch verb {
	case "subscribe":
		c.subscribe(who, rest)
		return
	case "close-stream":
		stream := f.stream
		f.stream = ""
		c.step(StreamClosed{Stream: stream})
		return
	case "accept":
		call.Type, call.Accept = scheduler.Call_ACCEPT, c.accept(f.info.ID, rest)
	case "decline":
		call.Type, call.Decline = scheduler.Call_DECLINE, &scheduler.Call_Decline{OfferIDs: []mesos.OfferID{{Value: rest[0]}}}
		if len(rest) > 1 {
			seconds := number(rest[1])
			call.Decline.Filters = &mesos.Filters{RefuseSeconds: &seconds}
		}
	case "decline-inverse":
		call.Type, call.DeclineInverseOffers = scheduler.Call_DECLINE_INVERSE_OFFERS, &scheduler.Call_DeclineInverseOffers{InverseOfferIDs: []mesos.OfferID{{Value: rest[0]}}}
	case "revive":
		call.Type, call.Revive = scheduler.Call_REVIVE, &scheduler.Call_Revive{Roles: rest}
	case "suppress":
		call.Type, call.Suppress = scheduler.Call_SUPPRESS, &scheduler.Call_Suppress{Roles: rest}
	case "kill":
		id, on, ok := strings.Cut(rest[0], "@")
		call.Type, call.Kill = scheduler.Call_KILL, &scheduler.Call_Kill{TaskID: mesos.TaskID{Value: id}}
		if ok {
			call.Kill.AgentID = c.hosts[on].info.ID
		}
		if len(rest) > 1 {
			call.Kill.KillPolicy = &mesos.KillPolicy{GracePeriod: &mesos.DurationInfo{Nanoseconds: int64(number(rest[1]) * 1e9)}}
		}
	case "acknowledge":
		agent, _, _ := strings.Cut(rest[1], ":")
		call.Type, call.Acknowledge = scheduler.Call_ACKNOWLEDGE, &scheduler.Call_Acknowledge{
			TaskID: mesos.TaskID{Value: rest[0]}, AgentID: *c.hosts[agent].info.ID, UUID: f.uuids[rest[0]],
		}
	case "reconcile":
		call.Type, call.Reconcile = scheduler.Call_RECONCILE, &scheduler.Call_Reconcile{}
		for _, task := range rest {
			id, on, ok := strings.Cut(task, "@")
			requested := scheduler.Call_Reconcile_Task{TaskID: mesos.TaskID{Value: id}}
			if ok {
				requested.AgentID = c.hosts[on].info.ID
			}
			call.Reconcile.Tasks = append(call.Reconcile.Tasks, requested)
		}
	case "teardown":
		call.Type = scheduler.Call_TEARDOWN
	default:
		panic("unknown framework command: " + verb)
	}
	call.FrameworkID = f.info.ID
	if problem := Validate(call); problem != "" {
		panic(problem)
	}
	c.step(SchedulerCall{Stream: f.stream, Call: call})
}

// subscribe subscribes a framework. Its first subscription creates it with the options in rest.
func (c *cluster) subscribe(who string, rest []string) {
	f := c.frameworks[who]
	if f == nil {
		checkpoint := !slices.Contains(rest, "no-checkpoint")
		f = &fakeFramework{uuids: map[string][]byte{}, info: mesos.FrameworkInfo{Name: who, Checkpoint: &checkpoint}}
		if !slices.Contains(rest, "no-capabilities") {
			f.info.Capabilities = []mesos.FrameworkInfo_Capability{
				{Type: mesos.FrameworkInfo_Capability_MULTI_ROLE}, {Type: mesos.FrameworkInfo_Capability_PARTITION_AWARE},
			}
		}
		if slices.Contains(rest, "gpus") {
			f.info.Capabilities = append(f.info.Capabilities, mesos.FrameworkInfo_Capability{Type: mesos.FrameworkInfo_Capability_GPU_RESOURCES})
		}
		if !slices.Contains(rest, "no-capabilities") && !strings.Contains(strings.Join(rest, " "), "role=") {
			f.info.Roles = []string{"*"}
		}
		for _, word := range rest {
			if seconds, ok := strings.CutPrefix(word, "timeout="); ok {
				timeout := number(seconds)
				f.info.FailoverTimeout = &timeout
			} else if role, ok := strings.CutPrefix(word, "role="); ok && role != "" {
				f.info.Roles = append(f.info.Roles, role)
			}
		}
		c.frameworks[who] = f
	}
	f.stream = fmt.Sprintf("%s/%d", who, c.updates)
	c.updates++
	info := f.info
	c.step(SchedulerCall{Stream: f.stream, Call: &scheduler.Call{Type: scheduler.Call_SUBSCRIBE, FrameworkID: info.ID, Subscribe: &scheduler.Call_Subscribe{FrameworkInfo: &info}}})
}

// accept parses offers joined by "+", and tasks like "t1@a:cpus=1,mem=64", with "/x"
// after the id for an executor. "group" before the tasks launches them as a group.
func (c *cluster) accept(of *mesos.FrameworkID, rest []string) *scheduler.Call_Accept {
	call := &scheduler.Call_Accept{}
	for offer := range strings.SplitSeq(rest[0], "+") {
		call.OfferIDs = append(call.OfferIDs, mesos.OfferID{Value: offer})
	}
	group := len(rest) > 1 && rest[1] == "group"
	var tasks []mesos.TaskInfo
	for _, text := range rest[1:] {
		if text != "group" {
			tasks = append(tasks, c.task(text))
		}
	}
	op := mesos.Offer_Operation{Type: mesos.Offer_Operation_LAUNCH, Launch: &mesos.Offer_Operation_Launch{TaskInfos: tasks}}
	if group {
		x := *tasks[0].Executor
		x.Type, x.Command, x.Resources = mesos.ExecutorInfo_DEFAULT, nil, resources("cpus=0.1,mem=32,disk=10")
		x.FrameworkID = of
		for i := range tasks {
			tasks[i].Executor = nil
		}
		op = mesos.Offer_Operation{Type: mesos.Offer_Operation_LAUNCH_GROUP, LaunchGroup: &mesos.Offer_Operation_LaunchGroup{Executor: x, TaskGroup: mesos.TaskGroupInfo{Tasks: tasks}}}
	}
	call.Operations = []mesos.Offer_Operation{op}
	return call
}

func (c *cluster) task(text string) mesos.TaskInfo {
	name, needs, _ := strings.Cut(text, ":")
	name, on, _ := strings.Cut(name, "@")
	id, x, custom := strings.Cut(name, "/")
	info := mesos.TaskInfo{Name: id, TaskID: mesos.TaskID{Value: id}, Resources: resources(needs)}
	if h := c.hosts[on]; h != nil {
		info.AgentID = *h.info.ID
	}
	if custom {
		info.Executor = &mesos.ExecutorInfo{ExecutorID: mesos.ExecutorID{Value: x}, Command: &mesos.CommandInfo{}, Resources: resources("cpus=0.1,mem=32")}
	} else {
		info.Command = &mesos.CommandInfo{}
	}
	return info
}

func resources(text string) (all []mesos.Resource) {
	for part := range strings.SplitSeq(text, ",") {
		name, value, _ := strings.Cut(part, "=")
		if from, to, ranges := strings.Cut(value, "-"); ranges && from != "" {
			r := mesos.Value_Range{Begin: uint64(number(from)), End: uint64(number(to))}
			all = append(all, mesos.Resource{Name: name, Type: mesos.RANGES.Enum(), Ranges: &mesos.Value_Ranges{Range: []mesos.Value_Range{r}}})
		} else if name != "" {
			all = append(all, mesos.Resource{Name: name, Type: mesos.SCALAR.Enum(), Scalar: &mesos.Value_Scalar{Value: number(value)}})
		}
	}
	return all
}

func number(text string) float64 {
	n, err := strconv.ParseFloat(text, 64)
	if err != nil {
		panic(err)
	}
	return n
}
