package web

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/checkkind"
	"github.com/dewarhq/dewar/view/jobs"
	"github.com/dewarhq/dewar/view/web"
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
	return cmp.Or(checkkind.TargetOf(c).Description, web.CommandLine(c.Shell, c.Argv))
}
