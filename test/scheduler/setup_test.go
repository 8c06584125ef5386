package scheduler

import (
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/programs"
)

// A cluster grows with the settings of "Set up a cluster": from one scheduler without certificates to
// three with TLS and tokens. The page's job keeps its task throughout.
func TestSetUpGuide(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	t.Parallel()
	certs, _ := certificates(t)
	dir := filepath.Dir(certs.Cert)
	f := newCluster(t, 1, false)
	me, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	peers := []string{ports.Address(t), ports.Address(t), ports.Address(t)}
	page := &tutorial{localFixture: &localFixture{fixture: f}, edits: []string{
		"/etc/dewar", dir, "role: www", "role: " + me.Username,
		"s1:8082", peers[0], "s2:8082", peers[1], "s3:8082", peers[2],
	}}
	yamlOf := func(heading string) string {
		_, block, _ := strings.Cut(page.readSection("operations/set-up-a-cluster.md", heading), "```yaml\n")
		block, _, _ = strings.Cut(block, "```")
		return block
	}
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	var token string
	dewar := func(args ...string) string {
		c := exec.Command(programs.Path(t, "dewar"), args...)
		c.Env = append(os.Environ(), "DEWAR_SCHEDULER="+f.url, "DEWAR_TOKEN="+token, "DEWAR_CA_FILE="+certs.CAFile, "DEWAR_ROOT="+dir+"/tasks")
		output, err := c.CombinedOutput()
		if err != nil {
			t.Logf("dewar %s: %v: %s", args, err, output)
			return ""
		}
		return string(output)
	}
	// The flags of a node override the page's addresses.
	secure := func(n *node) {
		n.url = strings.Replace(n.url, "http:", "https:", 1)
		n.options = append(n.options, "--url", n.url, "--dns-listen", ports.Address(t))
	}

	write("credential", "dewar DEWAR-SECRET\n")
	settings := yamlOf("Start the scheduler")
	config := write("scheduler.yaml", settings)
	f.node = f.newNode()
	f.requireToken()
	f.options = append(f.options, "--config", config)
	f.startNode(f.node)
	f.waitForLeader()
	token = adminTokenIn(f.dir()) // which dewar finds only in the packaged directory
	smoke := write("smoke.yaml", yamlOf("Run a job"))
	f.waitFor("the job", func() bool { return dewar("job", "run", smoke) != "" })
	f.waitFor("its log on the agent", func() bool {
		return strings.Contains(dewar("logs", "--mesos-root", f.WorkDir(0), "smoke"), "main |")
	})
	taskAndStatus := func() string {
		line, _, _ := strings.Cut(dewar("job", "history", "smoke/0"), "\n")
		return line
	}
	first := taskAndStatus()
	if !strings.Contains(first, "RUNNING") {
		t.Fatalf("the history starts with %q, want a running task", first)
	}

	created := regexp.MustCompile(`(?s): (\S+)\n.*\n(alice .*)`).FindStringSubmatch(dewar("cluster", "token", "alice", "admin"))
	if created == nil {
		t.Fatal("dewar cluster token printed no token")
	}
	token = created[1]
	write("tokens", created[2])
	secure(f.node)
	for _, heading := range []string{"Connect from other hosts", "Add schedulers"} {
		f.node.stop()
		settings += yamlOf(heading)
		write("scheduler.yaml", settings)
		f.node.start()
		f.waitFor("a leader after "+heading, func() bool { return strings.Contains(dewar("cluster", "status"), " leader ") })
	}
	for i, address := range peers[1:] {
		f.node = f.newNode()
		f.requireToken()
		secure(f.node)
		f.options = append(f.options, "--config", config, "--peers", address, "--name", fmt.Sprint("s", i+2))
		f.startNode(f.node)
	}
	f.waitFor("two followers", func() bool { return strings.Count(dewar("cluster", "status"), " follower ") == 2 })
	f.waitFor("the same task on the last node", func() bool { return taskAndStatus() == first })
}
