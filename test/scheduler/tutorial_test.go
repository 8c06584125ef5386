package scheduler

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/programs"
)

// TestTutorial follows the manual on `dewar local`: it deploys a service, debugs a crash, rolls
// out a canary, finds the instances, rolls back, reverts, drains a host and restores a backup.
func TestTutorial(t *testing.T) {
	needs.Time(t)
	needs.Program(t, "python3")
	needs.Program(t, "curl")
	needs.Program(t, "dig")
	dnsPort := strconv.Itoa(ports.Port(t))
	r := startTutorial(t, t.TempDir(), "--dns-listen", "127.0.0.1:"+dnsPort)
	r.dnsPort = dnsPort
	r.follow("start/first-cluster.md", "Deploy a service", "Find out why it crashes")
	r.checkGreetings("version 1")
	r.follow("start/first-cluster.md", "Release a new version")
	r.checkGreetings("version 2")
	r.follow("guides/service-discovery.md", "DNS", "HTTP API")
	r.follow("guides/deployments.md", "Canary releases", "Rollbacks")
	r.checkGreetings("version 3")
	r.follow("guides/deployments.md", "See which version is running", "Revert a deployment")
	r.checkGreetings("version 2")
	r.follow("operations/high-availability.md", "Drain a host", "Back up and restore")
	r.waitFor("the restored service", func() bool {
		return r.command("dewar job status www/prod/web | grep '3 of 3 ready'").Run() == nil
	})
}

// tutorial runs the commands of the manual in a directory.
type tutorial struct {
	*localFixture
	dir     string
	output  string   // of the last command
	host    string   // replaces host1 in commands
	dnsPort string   // replaces 8053 in commands
	edits   []string // pairs of old and new text, for all of a page
	env     []string // further variables for the commands
}

// startTutorial starts `dewar local` with the given arguments, and copies the sample server to dir.
func startTutorial(t *testing.T, dir string, args ...string) *tutorial {
	return newTutorial(t, startLocal(t, args...), dir)
}

func newTutorial(t *testing.T, cluster *localFixture, dir string) *tutorial {
	r := &tutorial{localFixture: cluster, dir: dir, host: "host1", dnsPort: "8053"}
	t.Cleanup(func() {
		if err := r.cluster.Process.Signal(syscall.SIGINT); err != nil {
			t.Error(err)
		}
		if err := r.cluster.Wait(); err != nil {
			t.Errorf("dewar local: %v", err)
		}
	})
	r.waitFor("the scheduler", func() bool { return r.command("dewar job list").Run() == nil })
	server, err := os.ReadFile("../../examples/server.py")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "server.py"), server, 0o644); err != nil {
		t.Fatal(err)
	}
	return r
}

// get returns the response of a task's sample server, or the error.
func (tu *tutorial) get(task v1.Task, path string) string {
	return strings.TrimSpace(fetch(nil, fmt.Sprint("http://127.0.0.1:", task.Ports["http"], path)))
}

// checkGreetings waits until the three instances of the tutorial's job respond with want.
func (tu *tutorial) checkGreetings(want string) {
	for i := range 3 {
		tu.waitFor(fmt.Sprintf("instance %d to respond with %q", i, want), func() bool {
			return tu.get(tu.running("/v1/jobs/www/prod/web")[i], "/") == want
		})
	}
}

var (
	codeBlock  = regexp.MustCompile("(?ms)(?:`([\\w.]+)`:\n\n)?^```(\\w+)\n(.*?)^```$")
	exitStatus = regexp.MustCompile(`# exit status (\d+)`)
	// shellCommand matches a line, and those that continue it after && or with indentation.
	shellCommand = regexp.MustCompile(`(?:.*&&\n|.*\n  )*.*\n`)
	// varyingText matches task IDs, user names, the path of Python, numbers and durations.
	varyingText = regexp.MustCompile(`www-prod-\S+|by \S+$|\d\d:\d\d:\d\d [a-z]\S*|[^"\s]*python3[\d.]*:|\d[\d.:-]*(?:[hmµn]?s|[hm])?(?:\d+s)?`)
	// shortenWaits also makes the example's check tolerate a busy host.
	shortenWaits = strings.NewReplacer("watch: 10s", "watch: 200ms", "interval: 2s", "interval: 200ms, timeout: 30s, initial_interval: 2m")
)

// follow executes the code blocks of a page's sections. It saves a named YAML block or script, runs each command
// of any other sh block, and looks for the lines of a text block in the output of the last command.
func (tu *tutorial) follow(page string, headings ...string) {
	for _, heading := range headings {
		section := tu.readSection(page, heading)
		if !strings.Contains(section, "```sh\n") {
			tu.Fatalf("%s has no commands under %q", page, heading)
		}
		for _, m := range codeBlock.FindAllStringSubmatch(section, -1) {
			name, language, body := m[1], m[2], m[3]
			switch {
			case name != "" && (language == "yaml" || strings.HasSuffix(name, ".sh")):
				tu.writeFile(name, body)
			case language == "sh":
				for _, line := range shellCommand.FindAllString(body, -1) {
					tu.runLine(strings.NewReplacer("host1", tu.host, "8053", tu.dnsPort, "127.0.0.1:8081", tu.address).Replace(line))
				}
			case language == "text":
				tu.checkOutput(page, body)
			}
		}
	}
}

// save writes the first named block of a page's section to its file.
func (tu *tutorial) save(page, heading string) {
	for _, m := range codeBlock.FindAllStringSubmatch(tu.readSection(page, heading), -1) {
		if m[1] != "" {
			tu.writeFile(m[1], m[3])
			return
		}
	}
	tu.Fatalf("%s has no file under %q", page, heading)
}

func (tu *tutorial) writeFile(name, body string) {
	if err := os.WriteFile(filepath.Join(tu.dir, name), []byte(shortenWaits.Replace(body)), 0o644); err != nil {
		tu.Fatal(err)
	}
}

// readSection returns the edited text between a heading and the next.
func (tu *tutorial) readSection(page, heading string) string {
	text, err := os.ReadFile(filepath.Join("../../docs", page))
	if err != nil {
		tu.Fatal(err)
	}
	_, section, _ := strings.Cut(string(text), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n##")
	return strings.NewReplacer(tu.edits...).Replace(section)
}

func (tu *tutorial) command(line string) *exec.Cmd {
	c := exec.Command("sh", "-c", line)
	c.Dir = tu.dir
	c.Env = append(os.Environ(), "PATH="+programs.Dir(tu)+":"+os.Getenv("PATH"), "TMPDIR="+tu.temporary, "DEWAR_SCHEDULER=http://"+tu.address)
	c.Env = append(c.Env, tu.env...)
	return c
}

// runLine runs a command, which must succeed unless its comment names an exit status.
func (tu *tutorial) runLine(line string) {
	want := "0"
	if m := exitStatus.FindStringSubmatch(line); m != nil {
		want = m[1]
	}
	c := tu.command(line)
	output, err := c.CombinedOutput()
	tu.output = string(output)
	if got := strconv.Itoa(c.ProcessState.ExitCode()); got != want {
		tu.Fatalf("%sexit status %s (%v), want %s; output:\n%s", line, got, err, want, output)
	}
}

// checkOutput checks that the last command printed each documented line. "…" marks omitted lines.
func (tu *tutorial) checkOutput(page, documented string) {
	normalize := func(line string) string {
		return varyingText.ReplaceAllString(strings.Join(strings.Fields(line), " "), "_")
	}
	var printed []string
	for line := range strings.Lines(tu.output) {
		printed = append(printed, normalize(line))
	}
	for line := range strings.Lines(documented) {
		if want := normalize(line); want != "…" && !slices.Contains(printed, want) {
			tu.Errorf("%s shows\n%sbut the output is\n%s", page, line, tu.output)
		}
	}
}
