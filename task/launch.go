package task

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// LaunchVersion is the version of the format of task.json.
const LaunchVersion = 1

// newFieldsVersion is the version of task.json and of an Assignment if the task has
// fields that programs which know only version 1 would ignore, and so run it in another
// way. They refuse version 2.
const newFieldsVersion = 2

// formatOf returns the version of the format for a task that runs as user.
func formatOf(t *Task, user string) int {
	isNew := func(a *Attributes, user string) bool {
		return a.Cwd != "" || a.Image != "" || strings.Contains(user, ":")
	}
	if isNew(&t.Attributes, t.User) || strings.Contains(user, ":") || t.Notify != nil || t.PrivateUsers() || t.PrivateNetwork() {
		return newFieldsVersion
	}
	for i := range t.Processes {
		if p := &t.Processes[i]; isNew(&p.Attributes, p.User) || len(p.Secrets)+len(p.SecretFiles) > 0 || p.MaxRuntime > 0 {
			return newFieldsVersion
		}
	}
	return LaunchVersion
}

func checkFormat(version int) error {
	if version != LaunchVersion && version != newFieldsVersion {
		return fmt.Errorf("its format is version %d, and this program knows only %d and %d", version, LaunchVersion, newFieldsVersion)
	}
	return nil
}

// ReadLaunch reads task.json. A launch that it returns without an error can be run:
// its id is valid and its task has no problems. Absent fields get their defaults and
// unknown ones are ignored, so that older and newer versions of Dewar can read each
// other's files. It refuses unknown versions of the format.
func ReadLaunch(data []byte) (Launch, error) {
	if len(bytes.Trim(data, " \t\r\n\x00")) == 0 {
		return Launch{}, fmt.Errorf("read the launched task: there is nothing in it (%d bytes)", len(data))
	}
	l, err := decodeLaunch(data)
	if err != nil {
		return Launch{}, fmt.Errorf("read the launched task: %w", err)
	}
	if err := CheckID(l.ID); err != nil {
		return Launch{}, fmt.Errorf("read the launched task: %w", err)
	}
	if err := l.Task.Validate().Err(); err != nil {
		return Launch{}, fmt.Errorf("read the launched task: %w", err)
	}
	for _, asked := range l.Task.AskedPorts() {
		if asked.Port.Number(l.Ports) == 0 {
			return Launch{}, fmt.Errorf("read the launched task: %s: the port %s is not bound", asked.Path, asked.Port)
		}
	}
	return l, nil
}

func decodeLaunch(data []byte) (Launch, error) {
	var l struct {
		Launch
		Task *Task `json:"task"` // hides the embedded Task
	}
	err := json.Unmarshal(data, &l)
	var head struct {
		Version int `json:"version"`
	}
	if err != nil && json.Unmarshal(data, &head) != nil {
		return Launch{}, fmt.Errorf("%w%s", err, where(err))
	}
	if err == nil {
		head.Version = l.Version
	}
	if wrong := checkFormat(head.Version); wrong != nil {
		return Launch{}, wrong
	}
	switch {
	case err != nil:
		return Launch{}, err
	case l.Task == nil:
		return Launch{}, fmt.Errorf("it has no field task")
	}
	l.Launch.Task = *l.Task
	return l.Launch, nil
}

// where names the place of a JSON error, which the error's text leaves out.
func where(err error) string {
	if e, ok := err.(*json.SyntaxError); ok {
		return " at byte " + strconv.FormatInt(e.Offset, 10)
	}
	return ""
}

// Encode returns the text of task.json: indented JSON. It refuses text that is not
// UTF-8, which JSON cannot hold.
func (l Launch) Encode() ([]byte, error) {
	for _, env := range []map[string]string{l.BaseEnv, {"DEWAR_PATH": l.Path, "LANG": l.Lang, "TZ": l.TZ}} {
		for _, name := range slices.Sorted(maps.Keys(env)) {
			if !utf8.ValidString(name) || !utf8.ValidString(env[name]) {
				return nil, fmt.Errorf("write the launched task: the environment variable %s of the caller is not UTF-8: unset it", Quote(name))
			}
		}
	}
	l.Version = formatOf(&l.Task, l.User)
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	if err := e.Encode(l); err != nil {
		return nil, fmt.Errorf("write the launched task: %w", err)
	}
	return b.Bytes(), nil
}
