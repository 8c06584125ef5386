package pages

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/cli/show"
	"github.com/dewarhq/dewar/observer"
	"github.com/dewarhq/dewar/observer/access"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// thermos returns the addresses of Thermos' observer, to which Aurora's pages link and which
// scripts ask. Its pages lead to ours.
func (s *Site) thermos() map[string]http.HandlerFunc {
	home := http.RedirectHandler("/", http.StatusFound).ServeHTTP
	all := map[string]http.HandlerFunc{
		"/main": home, "/main/": home,

		"/task/{id}":               s.leadTo("", ""),
		"/process/{id}/{rest...}":  s.leadTo("/processes/", ""),
		"/logs/{id}/{rest...}":     s.leadTo("/logs/", ""),
		"/browse/{id}/{rest...}":   s.leadTo("/files/", ""),
		"/file/{id}/{rest...}":     s.leadTo("/files/", ""),
		"/download/{id}/{rest...}": s.leadTo("/files/", "?download=1"),

		"/j/task_id_count":                s.thermosCount,
		"/j/task":                         s.ofEach(s.thermosTask),
		"/j/task/{id}":                    s.ofEach(s.thermosTask),
		"/j/processes":                    s.ofEach(thermosProcesses),
		"/j/process/{id}":                 s.ofEach(thermosProcesses),
		"/j/process/{id}/{process}":       s.thermosProcess,
		"/j/process/{id}/{process}/{run}": s.thermosProcess,
	}
	for _, rest := range []string{"", "/{which}", "/{which}/{offset}", "/{which}/{offset}/{num}"} {
		all["/j/task_ids"+rest] = s.thermosIDs
	}
	return all
}

// ownID returns our id for that of a scheduler, which may be longer than ours can be.
func ownID(id string) string {
	if task.CheckID(id) == nil {
		return id
	}
	return task.IDFor(id, sha256.Sum256([]byte(id)))
}

func (s *Site) leadTo(part, query string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		rest := strings.TrimRight(escaped(r.PathValue("rest")), "/")
		http.Redirect(w, r, "/tasks/"+ownID(r.PathValue("id"))+part+rest+query, http.StatusFound)
	}
}

type object = map[string]any

func writeJSON(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	_ = json.NewEncoder(w).Encode(v) // the client may have disconnected
}

// visible reads a task; nil if the user has no such task.
func (s *Site) visible(r *http.Request, id string) *observer.View {
	if dir, ok := s.dirOf(ownID(id), uid(r)); ok {
		if v, err := observer.Read(dir); err == nil {
			return v
		}
	}
	return nil
}

// ofEach answers with something about each task in the path or in task_id, by their ids. As in
// Thermos, that is empty for an unknown one.
func (s *Site) ofEach(describe func(*observer.View) object) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		all := object{}
		for id := range strings.FieldsFuncSeq(cmp.Or(r.PathValue("id"), r.FormValue("task_id")), func(r rune) bool { return r == ',' }) {
			if r.Context().Err() != nil {
				return
			}
			all[id] = object{}
			if v := s.visible(r, id); v != nil {
				all[id] = describe(v)
			}
		}
		writeJSON(w, all)
	}
}

func (s *Site) thermosTask(v *observer.View) object {
	is := show.Of(v, time.Now())
	processes := map[string][]string{"waiting": {}, "running": {}, "success": {}, "failed": {}, "killed": {}}
	for _, p := range is.Processes {
		state := "waiting"
		if last := p.Last(); last != nil && last.Live() {
			state = "running"
		} else if last != nil && last.State != machine.RunLost {
			state = strings.ToLower(string(last.State))
		}
		processes[state] = append(processes[state], p.Name)
	}
	used := object{"cpu": 0, "ram": 0, "disk": 0}
	if all := s.used.of(v.Dir); len(all) > 0 && !v.Over() {
		used["cpu"], used["ram"] = max(0, all[len(all)-1].cpu), max(0, int64(all[len(all)-1].memory))
	}
	if is.Disk != nil {
		used["disk"] = is.Disk.Bytes
	}
	ports := map[string]int{}
	maps.Copy(ports, is.Ports)
	return object{
		"task_id": cmp.Or(is.KnownAs, is.ID), "name": is.Name, "user": is.User, "state": is.State, "ports": ports,
		"launch_timestamp": max(0, is.Launched.Unix()), "state_timestamp": max(0, is.Since.Unix()), "resource_consumption": used, "processes": processes,
	}
}

func thermosProcesses(v *observer.View) object {
	all := object{}
	for _, p := range v.State.Processes {
		all[p.Name] = thermosRun(p.Name, p.Last())
	}
	return all
}

// thermosProcess answers with a run of a process, by default the last.
func (s *Site) thermosProcess(w http.ResponseWriter, r *http.Request) {
	var found *machine.Run
	name, number := r.PathValue("process"), cmp.Or(r.PathValue("run"), "-1")
	if v := s.visible(r, r.PathValue("id")); v != nil {
		for _, p := range v.State.Processes {
			for i := range p.History {
				if run := &p.History[i]; p.Name == name && (number == "-1" || number == strconv.Itoa(run.Run)) {
					found = run
				}
			}
		}
	}
	writeJSON(w, thermosRun(name, found))
}

func thermosRun(process string, run *machine.Run) object {
	if run == nil {
		return object{}
	}
	o := object{"process_name": process, "process_run": run.Run, "state": run.State}
	for name, at := range map[string]int64{"start_time": run.Started.Wall, "stop_time": run.Ended.Wall} {
		if at != 0 {
			o[name] = time.Duration(at).Seconds()
		}
	}
	if run.Exit != nil {
		o["return_code"] = *run.Exit
	} else if run.Signal != 0 {
		o["return_code"] = -run.Signal
	}
	return o
}

// thermosLists returns the ids of the user's tasks: all, active and finished, each with the latest
// change first. If it cannot, it answers.
func (s *Site) thermosLists(w http.ResponseWriter, r *http.Request) (ids map[string][]string, ok bool) {
	tasks, _, err := s.tasks.tasks(between)
	if err != nil {
		s.refuse(w, http.StatusInternalServerError, err.Error())
		return nil, false
	}
	ids = map[string][]string{}
	for _, t := range slices.SortedFunc(slices.Values(tasks), func(a, b *known) int { return b.Since.Compare(a.Since) }) {
		if access.MaySee(uid(r), t.dir) {
			which, id := "active", cmp.Or(t.KnownAs, t.ID)
			if t.State.Over() {
				which = "finished"
			}
			ids["all"], ids[which] = append(ids["all"], id), append(ids[which], id)
		}
	}
	return ids, true
}

func (s *Site) thermosCount(w http.ResponseWriter, r *http.Request) {
	if ids, ok := s.thermosLists(w, r); ok {
		writeJSON(w, object{"all": len(ids["all"]), "active": len(ids["active"]), "finished": len(ids["finished"])})
	}
}

func (s *Site) thermosIDs(w http.ResponseWriter, r *http.Request) {
	ids, ok := s.thermosLists(w, r)
	if !ok {
		return
	}
	which := cmp.Or(r.PathValue("which"), "all")
	offset, _ := strconv.Atoi(r.PathValue("offset")) // 0 without one
	num, _ := strconv.Atoi(r.PathValue("num"))
	if num = cmp.Or(max(num, 0), 20); offset < 0 { // from the end
		offset = max(0, len(ids[which])+offset)
	}
	rest := ids[which][min(offset, len(ids[which])):]
	writeJSON(w, object{"type": which, "offset": offset, "num": num, "task_count": len(ids[which]), "task_ids": append([]string{}, rest[:min(num, len(rest))]...)})
}
