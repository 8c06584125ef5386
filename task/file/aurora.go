package file

import (
	"fmt"
	"path"
	"slices"

	"github.com/dewarhq/dewar/task"
)

// Origin is a position in a file.
type Origin struct {
	File      string
	Line, Col int
}

// ParseAurora parses jobs or tasks in the JSON form that Aurora's client prints, with or
// without defaults. places gives the origin of each line of data, which errors and warnings
// then refer to. Without places they refer to data itself. Like Parse, it finds only syntax
// errors.
func ParseAurora(name string, data []byte, places []Origin) (*File, error) {
	return parseAurora(name, data, places, fileLimits)
}

// ParseAuroraJob is ParseAurora with the lower limits for a job that is sent to a scheduler.
func ParseAuroraJob(name string, data []byte) (*File, error) {
	return parseAurora(name, data, nil, jobLimits)
}

func parseAurora(name string, data []byte, places []Origin, l limits) (*File, error) {
	f := &File{Name: name, places: places, isAurora: true, limits: l}
	if len(data) > MaxSize {
		return nil, f.fileError(Errors{tooLargeError("JSON", MaxSize)})
	}
	source, invalid := decodeText(data)
	if invalid != nil {
		return nil, f.fileError(Errors{*invalid})
	}
	f.source = source
	top, errs, isJSON := fromJSON(f.source, l)
	if !isJSON {
		errs = Errors{jsonSyntaxError(f.source)}
	}
	if len(errs) == 0 {
		f.top = top
		errs = f.translate()
	}
	if len(errs) > 0 {
		return nil, f.fileError(errs)
	}
	return f, nil
}

// selectAuroraEntries returns an Aurora file without the unselected entries, which Aurora's
// client also ignores. The error lists the unsupported settings in the selected entries.
func (f *File) selectAuroraEntries(mode decodeMode, bindings task.Bindings) (*File, error) {
	if f.isAurora && f.only != nil && len(f.top.fields) == 1 && len(f.top.fields[0].value.items) > 1 {
		d := newDecoder(f, mode, bindings)
		d.namesOnly = true
		entries := d.entries(f.top)
		if d.stopped() {
			return nil, f.fileError(d.errs)
		}
		selected, err := f.selectedIndexes(entries)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f.Name, err)
		}
		all := f.top.fields[0]
		kept := &node{kind: list, pos: all.value.pos}
		for i, n := range all.value.items {
			if slices.Contains(selected, i) {
				kept.items = append(kept.items, n)
			}
		}
		f = f.Only(f.only...)
		f.top = singleFieldMap(all.pos, all.key, kept)
		f.notes = slices.DeleteFunc(slices.Clone(f.notes), func(n translationNote) bool { return !slices.Contains(kept.items, n.entry) })
	}
	var errs Errors
	for _, n := range f.notes {
		if n.fatal {
			errs.add(n.pos, "%s", n.message)
		}
	}
	return f, f.fileError(errs)
}

// IsPython reports whether a file is an Aurora or Thermos configuration in Python. The
// extension is not enough, because YAML and JSON task files may have it too.
func IsPython(name string, data []byte) bool {
	if ext := path.Ext(name); ext != ".aurora" && ext != ".thermos" {
		return false
	}
	source, err := decodeText(data)
	if err != nil {
		return true
	}
	top, errs, isJSON := fromJSON(source, fileLimits)
	if !isJSON {
		top, errs = fromYAML(source, fileLimits)
	}
	return len(errs) > 0 || top == nil || !slices.ContainsFunc([]string{"jobs", "processes", "task", "tasks"}, func(key string) bool { return top.field(key) != nil })
}

// isAuroraJSON reports whether a file is JSON printed by Aurora's client, the only source of
// the enable_hooks field.
func isAuroraJSON(top *node) bool {
	if list := top.field("jobs"); list != nil && len(list.value.items) > 0 {
		top = list.value.items[0]
	}
	return top.field("enable_hooks") != nil
}
