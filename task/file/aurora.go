package file

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/task"
)

// Place is a place in a file.
type Place struct {
	File      string
	Line, Col int
}

// ParseAurora reads jobs or tasks in JSON as Aurora's client prints them, with or without
// defaults. places says where each line of the text comes from; errors and warnings then
// name that place. Without places they name the text. Like Parse, it finds only errors of syntax.
func ParseAurora(name string, data []byte, places []Place) (*File, error) {
	top, errs, isJSON := fromJSON(string(data))
	if !isJSON {
		errs = Errors{notJSON(string(data))}
	}
	f := &File{Name: name, places: places, top: top, lines: strings.Split(string(data), "\n"), apart: true}
	if len(errs) > 0 {
		return nil, f.named(errs)
	}
	f.translate()
	return f, nil
}

// runnable returns a file of Aurora's without the entries that are not wanted, because Aurora's
// client does not look at these. The error says what of the others cannot run here.
func (f *File) runnable(d decoder) (*File, error) {
	if f.apart && f.only != nil && len(f.top.fields) == 1 && len(f.top.fields[0].value.items) > 1 {
		d.begin(f)
		wanted, err := f.wanted(d.entries(f.top))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f.Name, err)
		}
		all := f.top.fields[0]
		kept := &node{kind: list, at: all.value.at}
		for i, n := range all.value.items {
			if slices.Contains(wanted, i) {
				kept.items = append(kept.items, n)
			}
		}
		f = f.Only(f.only...)
		f.top = single(all.at, all.key, kept)
		f.notes = slices.DeleteFunc(slices.Clone(f.notes), func(n note) bool { return !slices.Contains(kept.items, n.entry) })
	}
	var errs Errors
	for _, n := range f.notes {
		if n.refusal {
			errs = append(errs, errorAt(n.at, "%s", n.sentence))
		}
	}
	return f, f.named(errs)
}

// IsPython reports whether a file is one of Aurora's or Thermos' in Python. Some people
// give these names to files of ours.
func IsPython(name string, data []byte) bool {
	if ending := path.Ext(name); ending != ".aurora" && ending != ".thermos" {
		return false
	}
	source, err := decodeText(data)
	if err != nil {
		return true
	}
	top, errs, isJSON := fromJSON(source)
	if !isJSON {
		top, errs = fromYAML(source)
	}
	return len(errs) > 0 || top == nil || !slices.ContainsFunc([]string{"jobs", "processes", "task", "tasks"}, func(key string) bool { return top.field(key) != nil })
}

// printedByAurora reports whether a file is JSON that Aurora's client has printed: only that
// has this field.
func printedByAurora(top *node) bool {
	if list := top.field("jobs"); list != nil && len(list.value.items) > 0 {
		top = list.value.items[0]
	}
	return top.field("enable_hooks") != nil
}

// translation turns what Aurora and Thermos write into what means the same here. It works
// on nodes, so that errors keep their places and texts their templates.
type translation struct {
	entry *node // the job or task at hand
	notes []note
}

// note says what became of something that has no equal here.
type note struct {
	entry    *node
	in       *node // the map that had it
	at       position
	sentence string
	refusal  bool // it is not left out, and the entry cannot run
}

func (f *File) translate() {
	t := &translation{}
	if f.top.field("task") != nil && f.top.field("role") != nil { // a job alone
		f.top = single(f.top.at, "jobs", &node{kind: list, at: f.top.at, items: []*node{f.top}})
	}
	if f.top.field("processes") != nil { // a task alone
		f.top = single(f.top.at, "tasks", &node{kind: list, at: f.top.at, items: []*node{f.top}})
	}
	for _, m := range f.top.fields {
		for _, n := range m.value.items {
			if t.entry = n; n.field("placement") != nil { // dewar has printed it, as aurora
				n.take("enable_hooks")
				continue
			}
			if f.places == nil { // otherwise Python has done it
				n.bindFields(nil, map[*node]bool{})
			}
			if m.key == "jobs" {
				t.job(n)
			} else {
				t.task(n)
				t.stopping(n, n)
			}
		}
	}
	f.notes = t.notes
}

func (t *translation) note(in *node, at position, format string, args ...any) {
	t.notes = append(t.notes, note{t.entry, in, at, fmt.Sprintf(format, args...), false})
}

// refuse is for what stays in the entry, so that the file's YAML is refused, too.
func (t *translation) refuse(at position, format string, args ...any) {
	t.notes = append(t.notes, note{t.entry, t.entry, at, fmt.Sprintf(format, args...), true})
}

func (t *translation) job(j *node) {
	body := j.under("task")
	if body == nil {
		body = &node{kind: object, at: j.at}
	}
	t.task(body)
	t.container(j, body)
	executor := j.take("executor_config")
	for _, name := range jobs.later {
		if m := j.take(name); m != nil && !m.value.isNothing() {
			t.note(j, m.at, "%s has no equal here, and is left out", m)
		}
	}
	if executor != nil {
		if name := executor.value.under("name"); name != nil && name.text != "AuroraExecutor" {
			t.refuse(executor.at, "the executor %s cannot be started: Dewar's scheduler starts its own", task.Quote(name.text))
			j.add(executor.key, executor.value)
		}
	}
	t.scheduling(j)
	if ram := body.under("resources", "ram"); ram != nil {
		if size, err := task.ParseSize(ram.text); err == nil && size > 0 && size < littleRAM {
			t.note(j, ram.at, "ram is %s, and that is the task's limit here: under Aurora it could also use what Thermos left of the executor's memory", size)
		}
	}
	t.health(j, body)
	t.stopping(j, body)
}

// littleRAM is an amount below which a job has probably lived on its executor's memory, as those
// in Aurora's tutorial do.
const littleRAM = 32 << 20

// scheduling adapts values that Aurora accepts, and that are mistakes in a file of ours.
func (t *translation) scheduling(j *node) {
	if j.field("cron_schedule") == nil {
		j.take("cron_collision_policy")
	} else if policy := j.under("cron_collision_policy"); policy != nil && slices.Contains([]string{"kill_existing", "cancel_new"}, strings.ToLower(policy.text)) {
		policy.text = strings.ToUpper(policy.text)
	}
	for _, n := range []*node{j.under("max_task_failures"), j.under("health_check_config", "min_consecutive_successes")} {
		if n != nil && n.text == "0" { // it acts as 1
			n.text = "1"
		}
	}
	if j.number("service", "false") == "false" {
		if m := j.take("sla_policy"); m != nil {
			t.note(j, m.at, "sla_policy is only for a service here, and is left out")
		}
	}
}

// task leaves out what Thermos reads but never uses.
func (t *translation) task(n *node) {
	if m := n.take("user"); m != nil {
		t.note(n, m.at, "%s has no effect in Thermos, and is left out", m)
	}
	inBytes(n.under("resources"), "ram", "disk")
	for _, p := range n.each("processes") {
		if c := p.under("cmdline"); c != nil && strings.Contains(c.text, "\n") { // it was between triple quotes
			last := strings.LastIndexByte(c.text, '\n')
			if strings.Trim(c.text[last:], " \t\n") == "" {
				c.text = c.text[:last+1]
			}
			c.text = strings.TrimLeft(c.text, "\n")
		}
		if c := p.under("cmdline"); c != nil && c.kind == scalar && c.text == "" { // often an optional step of a profile
			c.text = "true"
		}
		if m := p.take("resources"); m != nil {
			t.note(p, m.at, "resources of a process have no effect in Thermos, and are left out")
		}
		inBytes(p.under("logger", "rotate"), "log_size")
	}
}

// inBytes writes numbers of bytes with a unit.
func inBytes(in *node, names ...string) {
	for _, name := range names {
		if in == nil || in.field(name) == nil {
			continue
		}
		n := in.under(name)
		if size, err := task.ParseSize(n.text); err == nil && len(size.String()) < len(n.text) {
			n.text = size.String()
		}
	}
}

// health does what Aurora does with the port health: a job in which it is given to a process
// is checked and called there unless it says otherwise, and in others checks and calls of it
// are skipped.
func (t *translation) health(j, body *node) {
	announce := task.Announce{PortMap: make(map[string]task.Port)}
	if m := j.under("announce", "portmap"); m != nil {
		for _, f := range m.fields {
			announce.PortMap[f.key] = task.Port(f.value.text)
		}
	}
	served := func(port string) bool {
		to := announce.Target(task.Port(port))
		return body.gives(port) || body.gives(string(to)) || string(to) != port && to.Number(nil) != 0
	}
	switch {
	case j.under("health_check_config", "health_checker", "shell") != nil:
	case !served("health"):
		j.take("health_check_config")
	case j.field("health_check_config") == nil:
		j.add("health_check_config", &node{kind: object, at: j.at})
	}

	calls := single(j.at, "http", &node{kind: object, at: j.at})
	if m := j.take("lifecycle"); m != nil {
		calls = m.value
	}
	http := calls.field("http")
	if http == nil || !served(http.value.number("port", "health")) {
		return
	}
	j.add("lifecycle", calls)
}

// stopping gives processes all of finalization_wait to end, as Thermos does. There that time
// begins after the calls and after an announcement is taken back; here it includes them.
func (t *translation) stopping(j, body *node) {
	written := body.number("finalization_wait", "30")
	waits := []string{written}
	if http := j.under("lifecycle", "http"); http != nil {
		waits = append(waits, http.number("graceful_shutdown_wait_secs", "5"), http.number("shutdown_wait_secs", "5"))
	}
	if j.field("announce") != nil {
		waits = append(waits, "1")
	}
	sum := 0
	for i, text := range waits {
		seconds, err := strconv.Atoi(text)
		if err != nil || seconds < 0 {
			return
		}
		sum += max(1, seconds)
		waits[i] = strconv.Itoa(max(1, seconds))
	}
	for _, p := range body.each("processes") {
		if p.field("stop_timeout") == nil {
			p.fields = append(p.fields, member{"stop_timeout", p.at, &node{kind: scalar, at: p.at, text: waits[0]}})
		}
	}
	if strconv.Itoa(sum) != written {
		body.take("finalization_wait")
		body.add("finalization_wait", &node{kind: scalar, at: body.at, text: strconv.Itoa(sum)})
	}
}

// single returns a map with one field.
func single(at position, key string, value *node) *node {
	return &node{kind: object, at: at, fields: []member{{key, at, value}}}
}

// add adds a field before the last one, which is the task or its processes.
func (n *node) add(key string, value *node) {
	n.fields = slices.Insert(n.fields, max(0, len(n.fields)-1), member{key, value.at, value})
}

// take removes a field and returns it, or nil if there is none.
func (n *node) take(key string) *member {
	for i, m := range n.fields {
		if m.key == key {
			n.fields = slices.Delete(n.fields, i, i+1)
			return &m
		}
	}
	return nil
}

// under returns the value that the keys lead to, or nil.
func (n *node) under(keys ...string) *node {
	for _, key := range keys {
		m := n.field(key)
		if m == nil {
			return nil
		}
		n = m.value
	}
	return n
}

// each returns the items of a list in a field.
func (n *node) each(key string) []*node {
	if list := n.under(key); list != nil {
		return list.items
	}
	return nil
}

// number returns the text of a field, or what it is without one.
func (n *node) number(key, otherwise string) string {
	if value := n.under(key); value != nil {
		return value.text
	}
	return otherwise
}

// gives reports whether a text in a task has the template of a port.
func (n *node) gives(port string) bool {
	return strings.Contains(n.text, task.PortVariable(port)) ||
		slices.ContainsFunc(n.items, func(i *node) bool { return i.gives(port) }) ||
		slices.ContainsFunc(n.fields, func(m member) bool { return m.value.gives(port) })
}

// isNothing reports whether a value of Aurora's is one that says nothing.
func (n *node) isNothing() bool {
	return len(n.fields)+len(n.items) == 0 && slices.Contains([]string{"", "0", "false", "null"}, n.text)
}

func (m *member) String() string {
	if m.value.kind == scalar {
		return m.key + ": " + m.value.text
	}
	return m.key
}

func errorAt(at position, format string, args ...any) Error {
	return Error{Line: at.line, Col: at.col, Sentence: fmt.Sprintf(format, args...)}
}
