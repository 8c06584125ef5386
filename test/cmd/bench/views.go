package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/sandbox/cgroup"
)

// inViews makes a measurement once with each kind of cgroups that is available:
// the host's own; on a hybrid host also its v1 and its v2 alone; and v2 with
// controllers in a guest, if the host does not have that. The numbers from guests
// are those of an emulated CPU.
func inViews(work string) func(*bench) ([]Row, error) {
	return func(b *bench) ([]Row, error) {
		if err := b.buildTools(); err != nil {
			return nil, err
		}
		native, err := b.measureView(work)
		if err != nil {
			return nil, err
		}
		rows := native.rows(string(native.Mode))
		if native.Mode == cgroup.Hybrid && os.Geteuid() == 0 {
			for _, only := range []string{"v1", "v2"} {
				seen, err := b.measureView(work, b.tool("newgroups"), "-view", only, "--")
				if err != nil {
					return nil, err
				}
				rows = append(rows, seen.rows(only)...)
			}
		}
		if native.Mode == cgroup.V2 && native.Limits || !b.guests || work == killMany { // this would take minutes in a guest
			return rows, nil
		}
		return b.inGuest(work, rows)
	}
}

// tool returns the path of a program of test/ that buildTools has built.
func (b *bench) tool(name string) string { return filepath.Join(b.tools, name) }

// measureView makes a measurement in the environment that the command through creates.
func (b *bench) measureView(work string, through ...string) (seen viewResult, err error) {
	args := append(through, b.self, "view", work, b.bin, strconv.Itoa(b.times), strconv.FormatBool(b.quick))
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err == nil {
		err = json.Unmarshal(out, &seen)
	}
	if err != nil {
		return seen, fmt.Errorf("%s: %w", strings.Join(args, " "), err)
	}
	return seen, nil
}

// unlimited marks cgroups without limits: v2 of a hybrid host, whose
// controllers belong to v1.
const unlimited = " without controllers"

// rows returns the rows, with the name of the environment added.
func (r viewResult) rows(view string) []Row {
	if !r.Limits {
		view += unlimited
	}
	for i := range r.Rows {
		r.Rows[i].By = strings.TrimSuffix(view+", "+r.Rows[i].By, ", ")
	}
	return r.Rows
}

// inGuest adds the results from a guest with v2. If no guest can be started, it prints
// why and adds nothing.
func (b *bench) inGuest(work string, rows []Row) ([]Row, error) {
	if out, err := exec.Command(b.tool("vm"), "-fetch").CombinedOutput(); err != nil {
		fmt.Fprintf(os.Stderr, "%s: not with v2 in a guest: %v: %s\n", work, err, out)
		return rows, nil
	}
	seen, err := b.measureView(work, b.tool("vm"), "-c", "v2", "-m", "3000", "-timeout", "5m", "--")
	if err != nil {
		return nil, err
	}
	if !seen.Limits {
		return nil, errors.New("limits are unavailable in the cgroup v2 guest")
	}
	return append(rows, seen.rows("v2, emulated")...), nil
}

// buildTools builds the programs that create the environments, once. They need root.
func (b *bench) buildTools() error {
	if os.Geteuid() != 0 || b.tools != "" {
		return nil
	}
	b.tools = filepath.Join(b.tempDir, "tools")
	if err := os.Mkdir(b.tools, 0o755); err != nil {
		return err
	}
	for _, name := range []string{"newgroups", "vm"} {
		build := exec.Command("go", "build", "-buildvcs=false", "-o", b.tool(name), "github.com/dewarhq/dewar/test/cmd/"+name)
		if out, err := build.CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w\n%s", strings.Join(build.Args, " "), err, out)
		}
	}
	return nil
}
