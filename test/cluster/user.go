package cluster

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"

	"github.com/dewarhq/dewar/cli"
	"github.com/dewarhq/dewar/host/cmdio"
)

// Dewar runs the CLI and returns its output. The test fails unless the exit status is 0.
func (c *Cluster) Dewar(args ...string) string {
	c.t.Helper()
	output, status := c.TryDewar(args...)
	if status != 0 {
		c.t.Fatalf("dewar %s exited with status %d:\n%s", strings.Join(args, " "), status, output)
	}
	return output
}

// TryDewar runs the CLI and returns stdout followed by stderr, and the exit status. It interrupts
// the command after an hour. Unlike the other methods, it may be called from any goroutine.
func (c *Cluster) TryDewar(args ...string) (output string, status int) {
	ctx, cancel := context.WithTimeout(c.t.Context(), waitTimeout)
	defer cancel()
	stdin, err := os.Open(os.DevNull)
	if err != nil {
		return err.Error(), cmdio.ExitSystem
	}
	defer stdin.Close()
	var stdout, stderr bytes.Buffer
	env := map[string]string{"DEWAR_SCHEDULER": strings.Join(c.Client.URLs, ","), "DEWAR_ROOT": c.Dir, "DEWAR_MESOS_ROOT": c.Dir}
	streams := &cmdio.IOStreams{In: stdin, Out: &stdout, ErrOut: &stderr, Dial: c.Client.Dial}
	c.Logf("$ dewar %s", strings.Join(args, " "))
	status = cli.Run(ctx, args, streams, func(name string) string { return env[name] })
	*streams = cmdio.IOStreams{} // cobra keeps completion functions forever, and they would keep the cluster
	return stdout.String() + stderr.String(), status
}

// JobFile writes a file with the job www/prod/NAME, and returns its path. fields are the job's
// other fields, in YAML's flow style without the outer braces.
func (c *Cluster) JobFile(name, fields string) string {
	c.t.Helper()
	path := filepath.Join(c.Dir, name+".yaml")
	c.must(os.WriteFile(path, fmt.Appendf(nil, "jobs: [{name: %s, role: www, environment: prod, %s}]\n", name, fields), 0o644))
	return path
}

// Service returns the task field of a job whose process "web" has the port "http", a readiness
// check and a liveness check, and the given behavior. fields are further fields of the task.
func Service(behavior string, fields ...string) string {
	const checks = "[{role: liveness, interval: 5s, http: {port: http, path: /}}, {role: readiness, interval: 2s, http: {port: http, path: /ready}}]"
	process := fmt.Sprintf(`{name: web, cmdline: "serve {{thermos.ports[http]}} %s", restart: always, checks: %s}`, behavior, checks)
	fields = append(fields, "resources: {cpu: 1, ram: 64MB, disk: 64MB}", "processes: ["+process+"]")
	return "service: true, task: {" + strings.Join(fields, ", ") + "}"
}

// Get returns the status and the body of a response. If there is none, it returns 0 and the error.
func (c *Cluster) Get(url string) (status int, body string) {
	resp, err := c.HTTP.Get(url)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, err.Error()
	}
	return resp.StatusCode, string(data)
}

// LookupSRV queries the node's DNS server over TCP, and returns the sorted ports of the records.
func (n *Node) LookupSRV(name string) (ports []int, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	conn, err := n.cluster.Client.Dial(ctx, "tcp", n.Name+":53")
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	response, _, err := new(dns.Client).ExchangeWithConn(new(dns.Msg).SetQuestion(dns.Fqdn(name), dns.TypeSRV), &dns.Conn{Conn: conn})
	if err != nil {
		return nil, err
	}
	if response.Rcode != dns.RcodeSuccess && response.Rcode != dns.RcodeNameError {
		return nil, fmt.Errorf("look up %s: %s", name, dns.RcodeToString[response.Rcode])
	}
	for _, record := range response.Answer {
		ports = append(ports, int(record.(*dns.SRV).Port))
	}
	slices.Sort(ports)
	return ports, nil
}
