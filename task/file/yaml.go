package file

import (
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/yamltext"
)

const secondDocumentMessage = "multiple YAML documents are not supported: merge them, and use tasks: [...] or jobs: [...] for several of those"

// fromYAML reads one document. It stops at the first syntax error or exceeded limit.
func fromYAML(text string, l limits) (*node, Errors) {
	if len(text) > maxYAMLSize {
		return nil, Errors{tooLargeError("YAML", maxYAMLSize)}
	}
	if estimateTokens(text) > l.tokens {
		return nil, Errors{errorAt(position{1, 1}, "too many YAML tokens: more than %d words, lines and punctuation marks", l.tokens)}
	}
	first, second, syntax := yamltext.Parse(text)
	if syntax != nil {
		return nil, Errors{errorAt(position{syntax.Line, syntax.Col}, "%s", syntax.Message)}
	}
	if first == nil {
		return nil, nil
	}
	r := &yamlReader{budget: budget{limits: l}, anchors: make(map[*yaml.Node]anchor)}
	top := r.value(first, 0)
	if r.fatal != nil {
		return nil, Errors{*r.fatal}
	}
	if second != nil {
		message := secondDocumentMessage
		if top.field("apiVersion") != nil {
			message = "Kubernetes manifests are not supported; " + migrationHint
		}
		r.errs.add(yamlPosition(second), "%s", message)
	}
	return top, r.errs
}

// estimateTokens bounds the size of the library's tree, which is complete before any value can be
// counted. It counts punctuation marks and the runs of text between them or on lines of their own,
// also inside scalars and comments, so it errs on the high side.
func estimateTokens(text string) (tokens int) {
	inRun := false
	for i := range len(text) {
		switch c := text[i]; {
		case c == ' ', c == '\t':
		case c == '\n':
			inRun = false
		case strings.IndexByte(`,:[]{}"'`, c) >= 0:
			tokens++
			inRun = false
		case strings.IndexByte("-?!&*%|>#<", c) >= 0 && (!inRun || text[i-1] == ' ' || text[i-1] == '\t'):
			tokens++
			inRun = false
		case !inRun:
			tokens++
			inRun = true
		}
	}
	return tokens
}

func yamlPosition(y *yaml.Node) position { return position{y.Line, y.Column} }

// yamlReader converts the library's tree to nodes. An alias shares the node of its anchor, but
// counts against the limits like a copy.
type yamlReader struct {
	budget  budget
	anchors map[*yaml.Node]anchor // those that have been read to their end
	deepest int                   // greatest depth in the current anchor, with its aliases expanded
	errs    Errors
	fatal   *Error // the first exceeded limit, after which nothing more is read
}

// anchor is an anchored value and what each alias of it adds to the document.
type anchor struct {
	node                 *node
	values, bytes, depth int
}

func (r *yamlReader) spend(pos position, values, bytes int) {
	err := r.budget.spend(values, bytes)
	if err != nil && r.fatal == nil {
		r.fatal = new(errorAt(pos, "%s", err))
	}
}

// recordDepth records the nesting depth of the value at a position and enforces the limit.
func (r *yamlReader) recordDepth(pos position, depth int) {
	r.deepest = max(r.deepest, depth)
	if depth > task.MaxDepth && r.fatal == nil {
		r.fatal = new(tooDeepError(pos))
	}
}

// value converts a value that is inside depth lists and maps.
func (r *yamlReader) value(y *yaml.Node, depth int) *node {
	switch {
	case y.Kind == yaml.AliasNode:
		return r.alias(y, depth)
	case y.Anchor != "":
		return r.anchored(y, depth)
	}
	return r.content(y, depth)
}

// anchored converts a value, and makes it available to aliases.
func (r *yamlReader) anchored(y *yaml.Node, depth int) *node {
	before := r.budget
	outer := r.deepest
	r.deepest = depth
	n := r.content(y, depth)
	r.anchors[y] = anchor{
		node:   n,
		values: r.budget.usedValues - before.usedValues,
		bytes:  r.budget.usedBytes - before.usedBytes,
		depth:  r.deepest - depth,
	}
	r.deepest = max(r.deepest, outer)
	return n
}

func (r *yamlReader) alias(y *yaml.Node, depth int) *node {
	pos := yamlPosition(y)
	a, complete := r.anchors[y.Alias]
	if !complete {
		r.errs.add(pos, "alias *%s is inside its own anchor &%[1]s: a value cannot contain itself", y.Value)
		return &node{kind: object, pos: pos}
	}
	r.spend(pos, a.values, a.bytes)
	r.recordDepth(pos, depth+a.depth)
	return a.node
}

// content converts a value that is not an alias.
func (r *yamlReader) content(y *yaml.Node, depth int) *node {
	n := &node{pos: yamlPosition(y)}
	r.spend(n.pos, 1, len(y.Value))
	if yamltext.HasTag(y) {
		r.errs.add(n.pos, "YAML tags such as %s are not supported: remove the tag, or quote the value", task.TruncateMessage(y.Tag))
	}
	switch {
	case y.Kind == yaml.SequenceNode:
		n.kind = list
		r.recordDepth(n.pos, depth+1)
		r.addItems(n, y.Content, depth+1)
	case y.Kind == yaml.MappingNode:
		n.kind = object
		r.recordDepth(n.pos, depth+1)
		r.addFields(n, y, depth+1)
	case yamltext.IsNull(y):
		n.kind = null
	default:
		n.kind = scalar
		n.text = y.Value // numbers and booleans stay as written
		n.block = y.Style == yaml.LiteralStyle
	}
	return n
}

func (r *yamlReader) addItems(n *node, items []*yaml.Node, depth int) {
	for _, item := range items {
		if r.fatal != nil {
			return
		}
		n.items = append(n.items, r.value(item, depth))
	}
}
