package web

import (
	"cmp"
	"fmt"
	"net"
	"strings"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/internal/web"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/jobs"
)

// definition summarizes what a job runs.
type definition struct {
	Items []definitionItem
	More  int // omitted commands and checks
}

// definitionItem is an image, a command or a check. Note, for example the name of a process,
// precedes the code.
type definitionItem struct{ Label, Code, Note string }

// describeJob returns the images, commands and checks of a job, without what the visitor may not see.
func (req *pageRequest) describeJob(j task.Job) (d definition) {
	const maxPerLabel, maxCodeBytes = 5, 200
	service.HideSecrets(req.visitor.Principal, &j)
	counts := map[string]int{}
	add := func(label, code, note string) {
		if code == "" {
			return
		}
		counts[label]++
		if counts[label] > maxPerLabel {
			d.More++
			return
		}
		code = jobs.ShortenTemplates(code)
		lines := strings.Split(text.Truncate(text.RedactURLs(code), maxCodeBytes), "\n")
		for i := range lines {
			lines[i] = sanitize(lines[i])
		}
		d.Items = append(d.Items, definitionItem{label, strings.Join(lines, "\n"), sanitize(note)})
	}
	add("Image", j.Task.Image, "")
	if j.Task.Isolation != nil {
		add("Image", j.Task.Isolation.RootFS, "rootfs")
	}
	for _, p := range j.Task.Processes {
		if p.Image != j.Task.Image {
			add("Image", p.Image, p.Name)
		}
	}
	for _, p := range j.Task.Processes {
		add("Command", cmp.Or(web.CommandLine(p.Cmdline, p.Argv), "the image's command"), p.Name)
	}
	for process, c := range j.Task.AllChecks() {
		add("Check", describeProbe(c), fmt.Sprintf("%s of %s, every %v", c.Role, cmp.Or(process, "the task"), c.Interval))
	}
	return d
}

// describeProbe returns what a check probes: "HTTP GET /health on localhost:http".
func describeProbe(c *task.Check) string {
	address := func(host string, port task.Port, socket string) string {
		return cmp.Or(socket, net.JoinHostPort(cmp.Or(host, "localhost"), string(port)))
	}
	switch {
	case c.HTTP != nil:
		protocol := "HTTP"
		if c.HTTP.TLS != nil {
			protocol = "HTTPS"
		}
		return fmt.Sprintf("%s %s %s on %s", protocol, c.HTTP.Method, c.HTTP.Endpoint, address(c.HTTP.Host, c.HTTP.Port, c.HTTP.Socket))
	case c.TCP != nil:
		return "TCP " + address(c.TCP.Host, c.TCP.Port, c.TCP.Socket)
	case c.GRPC != nil:
		return strings.TrimSpace("gRPC " + address(c.GRPC.Host, c.GRPC.Port, "") + " " + c.GRPC.Service)
	case c.File != nil:
		return "file " + c.File.Path
	case c.Notify != nil:
		return "sd_notify"
	}
	return web.CommandLine(c.Shell, c.Argv)
}
