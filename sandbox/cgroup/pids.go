package cgroup

import "cmp"

// pidsSettings writes pids.max (v1 since 4.3, v2 since 4.5). It counts threads and only fails
// forks, so with a limit below the current count no process could start.
func pidsSettings(l Limits) []setting {
	s := setting{resource: Pids, requested: l.Pids > 0, file: "pids.max", value: formatLimit(l.Pids)}
	if l.Pids > 0 {
		s.write = func(dir string) error {
			used, err := readNumber(dir + "/pids.current")
			if err != nil {
				return err
			}
			if used > l.Pids {
				return &BelowUsageError{Resource: Pids, Requested: l.Pids, Used: used, File: dir + "/pids.current"}
			}
			return writeFile(dir+"/pids.max", s.value)
		}
	}
	return []setting{s}
}

// RejectedFork reports whether a pids limit is known to have failed a fork in the cgroup or below.
// Depending on the kernel, the caller's cgroup or the limited one counts the failure.
func (g Group) RejectedFork() (rejected bool) {
	_ = walk(cmp.Or(g.v1("pids"), g.unified()), func(dir string) error { // unreadable means unknown
		_ = withFile(dir+"/pids.events", func(text []byte) { rejected = rejected || flatValue(text, "max") > 0 })
		return nil
	})
	return rejected
}
