package dns

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/wait"
)

// guideBlock returns the code block of the guide in examples/dns that contains text.
func guideBlock(t *testing.T, text string) string {
	guide, err := os.ReadFile("../../examples/dns/README.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, match := range regexp.MustCompile("(?ms)^```\\w*\n(.*?)^```$").FindAllStringSubmatch(string(guide), -1) {
		if strings.Contains(match[1], text) {
			return match[1]
		}
	}
	t.Fatalf("the guide has no code block with %q", text)
	return ""
}

// startDaemon runs a program until the test ends, with a configuration file as its last argument.
func startDaemon(t *testing.T, config, program string, args ...string) {
	path := t.TempDir() + "/config"
	if err := os.WriteFile(path, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), program, append(args, path)...)
	var output strings.Builder
	cmd.Stdout, cmd.Stderr = &output, &output
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Wait() // the context has killed it
		if t.Failed() {
			t.Logf("%s:\n%s", program, &output)
		}
	})
}

// haproxyServers returns the sorted addresses of the servers that HAProxy would use.
func haproxyServers(admin string) (servers []string) {
	conn, err := net.Dial("tcp", admin)
	if err != nil {
		return nil
	}
	defer conn.Close()
	fmt.Fprintln(conn, "show servers state")
	state, _ := io.ReadAll(conn)
	const addrColumn, stateColumn, portColumn, running = 4, 5, 18, "2"
	for line := range strings.Lines(string(state)) {
		if fields := strings.Fields(line); len(fields) > portColumn && fields[stateColumn] == running {
			servers = append(servers, fields[addrColumn]+":"+fields[portColumn])
		}
	}
	slices.Sort(servers)
	return servers
}

// HAProxy finds 50 instances through dnsmasq, both configured as in the guide, and notices when one
// stops. It connects to none of them.
func TestGuideWithDnsmasqAndHAProxy(t *testing.T) {
	needs.Time(t)
	dnsmasq, haproxy := needs.Program(t, "dnsmasq"), needs.Program(t, "haproxy")
	f := newFixture(t)
	var want []string
	for i, task := range f.create("www/prod/web", 50) {
		ip := fmt.Sprintf("127.0.1.%d", 100+i)
		f.assign(task, "host"+ip, ip)
		f.report(task, true)
		want = append(want, fmt.Sprintf("%s:%d", ip, portOf(i)))
	}

	resolver, admin := ports.Address(t), ports.Address(t)
	_, resolverPort, _ := net.SplitHostPort(resolver)
	config := regexp.MustCompile(`10\.0\.0\.\d+#8053`).ReplaceAllString(guideBlock(t, "server=/"), strings.Replace(f.addr, ":", "#", 1))
	startDaemon(t, config, dnsmasq, "--no-daemon", "--no-resolv", "--no-hosts", "--bind-interfaces", "--listen-address=127.0.0.1", "--port="+resolverPort, "-C")
	config = guideBlock(t, "server-template")
	config, _, _ = strings.Cut(config, "  nameserver s1")
	if example, err := os.ReadFile("../../examples/shop/haproxy.cfg"); err != nil || string(example) != config {
		t.Errorf("the guide differs from examples/shop/haproxy.cfg (error: %v)", err)
	}
	config = strings.NewReplacer(
		"{{task.address}}:{{ports.http}}", ports.Address(t),
		"web.dev.shop", "web.prod.www",
		"default-server check", "default-server", // the instances do not exist
	).Replace(config)
	config += "  nameserver dead " + ports.Address(t) + "\n  nameserver dnsmasq " + resolver + "\n"
	startDaemon(t, "global\n  stats socket ipv4@"+admin+"\n"+config, haproxy, "-db", "-f")

	wait.Until(t, "HAProxy to have 50 servers", func() bool { return slices.Equal(haproxyServers(admin), want) })
	f.apply(fsm.Event{Killed: &fsm.Killed{Job: "www/prod/web", Instances: []int{0}}})
	wait.Until(t, "HAProxy to drop the stopped instance", func() bool {
		got := haproxyServers(admin)
		if len(got) < len(want)-1 {
			t.Fatalf("HAProxy has only %d servers", len(got))
		}
		return slices.Equal(got, want[1:])
	})
}
