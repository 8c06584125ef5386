package supervisor

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/dewarhq/dewar/healthcheck"
	"github.com/dewarhq/dewar/healthcheck/command"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/healthcheck/socket"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/task"
)

// receiver is a command or a URL, of the task or of the machine.
type receiver struct {
	notified
	name    string // in the file notified
	command string
	url     string
	place   command.Place // for the command
	from    socket.Place  // for the URL
	unable  error         // why the command cannot be run
	busy    bool          // an attempt is being made
	next    int64         // boot time of the next attempt
}

// notification is what a receiver gets: as JSON, and a command also in its environment.
type notification map[string]string

const (
	attemptWithin = 20 * time.Second
	explainWithin = 10 * time.Second
	mostWhy       = 32 << 10 // bytes; the kernel takes 128 KiB in one variable
)

// taskPages is where dewar-observer shows tasks, on their machine or through a forwarded port.
const taskPages = "http://127.0.0.1:1338/tasks/"

var conditions = map[machine.Condition]string{
	machine.HasFailed:    "has failed",
	machine.KeepsFailing: "keeps failing",
	machine.Well:         "is well again",
}

func receiversOfTask(a *askers) []*receiver {
	if a.launch.Task.Notify == nil {
		return nil
	}
	place, err := a.placeOutside()
	return receivers("task", *a.launch.Task.Notify, receiver{place: place, unable: err, from: socket.Place{As: a.launch.idsOf("")}})
}

// receiversOfMachine returns receivers whose place has nothing of the task: the supervisor
// may be root, and the task's environment could decide what bash executes.
func receiversOfMachine(to task.Notify) []*receiver {
	if to == (task.Notify{}) {
		return nil
	}
	const umask = 0o022
	u, err := sandbox.LookUp("")
	env := []string{"PATH=" + sandbox.DefaultPath, "USER=" + u.Name, "LOGNAME=" + u.Name}
	spec := shim.Spec{Env: env, Cwd: "/", UID: u.UID, GID: u.GID, Groups: u.Groups, User: u.Name, Umask: umask}
	return receivers("machine", to, receiver{place: command.Place{Spec: spec}, unable: err})
}

func receivers(whose string, to task.Notify, in receiver) []*receiver {
	var all []*receiver
	in.notified = notified{Condition: machine.Well, Done: true}
	if to.Command != "" {
		r := in
		r.name, r.command = whose+"'s command", to.Command
		all = append(all, &r)
	}
	if to.URL != "" {
		r := in
		r.name, r.url = whose+"'s url", to.URL
		all = append(all, &r)
	}
	return all
}

// notify makes one attempt, and returns why it has failed; "" if it has not.
func (r *receiver) notify(until context.Context, m notification, commands *command.Runner) string {
	asker, err := r.asker(m, commands)
	if err != nil {
		return err.Error()
	}
	defer context.AfterFunc(until, func() { _ = asker.Close() })() // the answer says what became of it
	answer := asker.Ask(time.Now().Add(attemptWithin))
	_ = asker.Close()
	switch {
	case answer.Outcome == judge.OK:
		return ""
	case answer.Excerpt != "":
		return answer.Reason + ": " + answer.Excerpt
	}
	return answer.Reason
}

func (r *receiver) asker(m notification, commands *command.Runner) (healthcheck.Asker, error) {
	if r.url != "" {
		return socket.NewPost(r.url, m.json(), r.from)
	}
	if r.unable != nil {
		return nil, r.unable
	}
	return commands.Asker(command.Command{Place: r.place, Name: "notify " + r.name, Shell: r.command, Env: m.env(), Input: m.json()}), nil
}

// message returns a notification that does not say why yet.
func (n *notifier) message(is machine.Condition, at machine.Instant) notification {
	l := n.launch
	return notification{
		"event": string(is), "task_id": l.ID, "task_name": l.Task.Name, "state": string(n.machine.Phase()), "host": l.Hostname,
		"directory": string(l.dir), "time": time.Unix(0, at.Wall).UTC().Format(time.RFC3339),
		"page": taskPages + filepath.Base(string(l.dir)),
		"text": fmt.Sprintf("%s on %s %s", l.Task.Name, l.Hostname, conditions[is]),
	}
}

// why returns what dewar why says, or else the causes that the journal has.
func (n *notifier) why(causes []string) string {
	if n.config.Explain != nil {
		ctx, cancel := context.WithTimeout(n.until, explainWithin)
		defer cancel()
		if said, err := n.config.Explain(ctx); err == nil {
			return said
		}
	}
	return strings.Join(causes, "\n")
}

// explain adds the reason, also to the text, which is what chat servers show.
func (m notification) explain(why string) {
	why = strings.TrimSpace(strings.ReplaceAll(why, "\x00", ""))
	m["why"] = strings.ToValidUTF8(why[:min(len(why), mostWhy)], "")
	m["text"] += "\n" + m["why"] + "\n" + m["page"]
}

func (m notification) json() []byte {
	data, err := json.Marshal(m)
	if err != nil {
		panic("a map of texts has no JSON: " + err.Error()) // impossible
	}
	return append(data, '\n')
}

// env returns DEWAR_EVENT for event, and so on.
func (m notification) env() []string {
	env := make(map[string]string)
	for name, value := range m {
		env["DEWAR_"+strings.ToUpper(name)] = value
	}
	return sandbox.Variables(env)
}
