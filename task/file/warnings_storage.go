package file

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/dewarhq/dewar/task"
)

// checkStorageOwner warns about the processes that name a storage entry and cannot write to it.
func (c *entryChecker) checkStorageOwner(s task.Storage) {
	t := &c.entry.Task
	taskUser := t.User // "" stands for the image's user or for the caller, who must be root to use others
	if j := c.entry.Job; j != nil && len(t.ImageNames()) == 0 {
		taskUser = cmp.Or(taskUser, j.Role)
	}
	owner, _, _ := strings.Cut(cmp.Or(s.User, taskUser), ":")
	var denied []int
	for i, p := range t.Processes {
		words := listWords(&p)
		if !slices.ContainsFunc(words, func(word string) bool { return namesStorage(word, s) }) {
			continue
		}
		if slices.Contains(words, "chown") || slices.Contains(words, "chmod") { // the task sets the permissions itself
			return
		}
		if user, _, _ := strings.Cut(cmp.Or(p.User, taskUser), ":"); !slices.Contains([]string{owner, "", "root", "0"}, user) {
			denied = append(denied, i)
		}
	}
	for _, i := range denied {
		p := &t.Processes[i]
		user := cmp.Or(p.User, taskUser)
		c.warn(c.taskPath.With("processes", i), "process %s runs as %s, so it cannot write to storage %s, which belongs to %s: set user: %s on the storage",
			task.Quote(p.Name), user, task.Quote(s.Name), cmp.Or(owner, "the task's user"), user)
	}
}

// listWords returns the names and paths in the command, the directory and the environment of a process.
func listWords(p *task.Process) []string {
	texts := slices.Concat([]string{p.Cmdline, p.Cwd}, p.Argv, slices.Collect(maps.Values(p.Env)))
	return strings.FieldsFunc(strings.Join(texts, " "), func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("_-./", r)
	})
}

// namesStorage reports whether a word is the template, the variable or a path of a storage entry.
func namesStorage(word string, s task.Storage) bool {
	isWithin := func(dir string) bool { return dir != "" && strings.HasPrefix(word+"/", dir+"/") }
	return slices.ContainsFunc([]string{"storage." + s.Name, s.Variable(), s.Name, "./" + s.Name, s.Path}, isWithin)
}
