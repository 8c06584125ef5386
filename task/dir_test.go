package task

import (
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

// Dewar may create, and therefore remove, every path that a method of Dir returns.
func TestIsInDir(t *testing.T) {
	dir := reflect.ValueOf(Dir("/t"))
	for i := range dir.NumMethod() {
		m := dir.Method(i)
		args := make([]reflect.Value, m.Type().NumIn())
		for i := range args {
			args[i] = reflect.Zero(m.Type().In(i))
		}
		path := m.Call(args)[0].String()
		name, _, _ := strings.Cut(strings.TrimPrefix(path, "/t/"), "/")
		if !IsInDir(name) {
			t.Errorf("%s returns %s, which IsInDir rejects", dir.Type().Method(i).Name, path)
		}
	}
	for _, name := range []string{"ids", "brain.log.1", "brain.log.new", "executor.yaml.new", "groups.new.4294967295", "status.spare.15", "journal.quarantined"} {
		if !IsInDir(name) {
			t.Errorf("IsInDir(%s) = false", name)
		}
	}
	for _, name := range []string{"", ".", "me", "notes.new", "task.json.bak", "runs.", ".new", "1", filepath.Join("runs", "x")} {
		if IsInDir(name) {
			t.Errorf("IsInDir(%q) = true", name)
		}
	}
}
