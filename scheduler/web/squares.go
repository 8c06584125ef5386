package web

import (
	"cmp"
	"fmt"
	"html/template"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
)

// squares is the instance grid of a job. More is the number of omitted instances.
type squares struct {
	Path  string
	Items []square
	More  int
}

type square struct {
	Instance int
	Status   string
	Canary   bool
}

// Links returns a link for each square. With a template, the home page takes 31 ms instead of
// 14.
func (s squares) Links() template.HTML {
	var b strings.Builder
	path := template.HTMLEscapeString(buildURL(s.Path))
	for _, sq := range s.Items {
		class := template.HTMLEscapeString(sq.Status)
		title := strings.ReplaceAll(class, "_", " ")
		if sq.Canary {
			class, title = class+" canary", title+" (canary)"
		}
		fmt.Fprintf(&b, `<a class="is-%s" href="%s/%d" title="%[3]d: %s" tabindex="-1"></a>`, class, path, sq.Instance, title)
	}
	return template.HTML(b.String())
}

// squaresOf returns up to limit instances in numeric order, preferring the most severe and
// then canaries.
func squaresOf(j *fsm.Job, statuses []fsm.Status, canaries map[int]*fsm.Task, limit int) squares {
	out := squares{Path: jobPath(j.Key)}
	for level := service.SeverityFailing; level >= service.SeverityOK; level-- {
		for i := 0; i < j.Size && len(out.Items) < limit; i++ {
			status := cmp.Or(statuses[i], "idle")
			rank, canary := service.SeverityOf(status), canaries[i] != nil
			if canary {
				rank = max(rank, service.SeverityChanging)
			}
			if rank == level {
				out.Items = append(out.Items, square{i, strings.ToLower(string(status)), canary})
			}
		}
	}
	slices.SortFunc(out.Items, func(a, b square) int { return a.Instance - b.Instance })
	out.More = j.Size - len(out.Items)
	return out
}
