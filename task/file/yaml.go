package file

import (
	"strings"

	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"

	"github.com/dewarhq/dewar/task"
)

// fromYAML reads one document. It stops at the first syntax error or exceeded limit.
func fromYAML(text string, l limits) (*node, Errors) {
	if errs := checkLexerCost(text, l); errs != nil {
		return nil, errs
	}
	text = strings.ReplaceAll(text, "\r\n", "\n") // inside quotes, the lexer counts CRLF as two line breaks
	r := newYAMLReader(text, l)
	masked, flows := maskFlows(text, l)
	r.flows = flows
	top, errs := r.document(masked)
	if len(flows) == 0 || len(errs) == 0 && len(r.flows) == 0 || r.budget.exceeded() {
		return top, errs
	}
	// In a file that is not standard YAML, the library may not see the markers as values.
	top, unmaskedErrs := newYAMLReader(text, l).document(text)
	if len(errs) > 0 && len(unmaskedErrs) > 0 {
		return nil, errs
	}
	return top, unmaskedErrs
}

func newYAMLReader(text string, l limits) *yamlReader {
	return &yamlReader{text: text, budget: budget{limits: l}, anchors: make(map[string]anchor)}
}

// document reads r.text, in which flow collections may have been masked.
func (r *yamlReader) document(masked string) (*node, Errors) {
	documents, errs := tokenize(masked)
	if len(documents) == 0 {
		return nil, errs
	}
	r.rest = documents[0]
	top := r.value(false)
	if tk := r.peek(); tk != nil {
		r.failSyntax(tk, "unexpected value; check the indentation")
	}
	if len(documents) > 1 {
		message := secondDocumentMessage
		if top != nil && top.field("apiVersion") != nil {
			message = "Kubernetes manifests are not supported; " + migrationHint
		}
		r.errs.add(tokenPosition(documents[1][0]), "%s", message)
	}
	if r.fatal != nil {
		return nil, Errors{*r.fatal}
	}
	return top, r.errs
}

// yamlReader builds nodes from the library's tokens, in linear time. It accepts the same
// documents as the library's parser, which is quadratic in the number of keys in a map, in
// the number of empty values, and in the length of a key times the values below it.
type yamlReader struct {
	text    string
	rest    []*parser.Token // not read yet; empty after a fatal error
	budget  budget
	depth   int // number of open lists and maps
	deepest int // greatest depth in the current anchor, including that of aliases
	anchors map[string]anchor
	errs    Errors
	fatal   *Error

	flows     []cursor // masked flow collections that have not been read
	flowsRead int
}

// peek returns the next token, or nil. The methods of a nil token return zero values.
func (r *yamlReader) peek() *parser.Token {
	if len(r.rest) == 0 {
		return nil
	}
	return r.rest[0]
}

func (r *yamlReader) next() *parser.Token {
	tk := r.peek()
	if tk != nil {
		r.rest[0] = nil // the token can be freed as soon as its node exists
		r.rest = r.rest[1:]
	}
	return tk
}

// abort records an error after which nothing more is read.
func (r *yamlReader) abort(e Error) {
	if r.fatal == nil {
		r.fatal = &e
	}
	r.rest = nil
}

func (r *yamlReader) failSyntax(tk *parser.Token, message string) {
	if r.fatal == nil {
		r.abort(syntaxError(r.text, tokenPosition(tk), message))
	}
}

func (r *yamlReader) spend(pos position, values, bytes int) {
	if err := r.budget.spend(values, bytes); err != nil {
		r.abort(errorAt(pos, "%s", err))
	}
}

// recordDepth records the nesting depth of the value at a position and enforces the limit.
func (r *yamlReader) recordDepth(pos position, depth int) {
	r.deepest = max(r.deepest, depth)
	if depth > task.MaxDepth {
		r.abort(tooDeepError(pos))
	}
}

// value reads the next value. flow is true inside brackets or braces.
func (r *yamlReader) value(flow bool) *node {
	if n := r.maskedFlow(); n != nil {
		return n
	}
	tk := r.peek()
	var collection func(n *node, flow bool)
	n := &node{kind: list, pos: tokenPosition(tk)}
	switch {
	case isKey(tk):
		n.kind, collection = object, r.blockMap
	case tk.Type() == token.MappingStartType:
		n.kind, collection = object, r.flowMap
	case tk.Type() == token.SequenceStartType:
		collection = r.flowList
	case tk.Type() == token.SequenceEntryType:
		collection = r.blockList
	case tk.GroupType() == parser.TokenGroupAnchorName:
		r.next()
		return r.anchored(tk, r.peek(), func() *node { return r.value(flow) })
	default:
		return r.scalar(r.next())
	}
	r.nest(n, func() { collection(n, flow) })
	return n
}

// nest counts a list or map against the limits, and calls read for its contents.
func (r *yamlReader) nest(n *node, read func()) {
	r.depth++
	r.recordDepth(n.pos, r.depth)
	r.spend(n.pos, 1, 0)
	if r.fatal == nil {
		read()
	}
	r.depth--
}

// scalar reads a value that consists of one token or group.
func (r *yamlReader) scalar(tk *parser.Token) *node {
	n := &node{kind: scalar, pos: tokenPosition(tk)}
	switch tk.GroupType() {
	case parser.TokenGroupAlias:
		return r.alias(tk)
	case parser.TokenGroupAnchor:
		value := tk.Group.Last()
		return r.anchored(tk.Group.First(), value, func() *node { return r.scalar(value) })
	case parser.TokenGroupLiteral, parser.TokenGroupFolded:
		n.block = tk.Type() == token.LiteralType
		if content := tk.Group.Last(); isText(content) {
			n.text = content.RawToken().Value
		} else if len(tk.Group.Tokens) > 1 {
			r.failSyntax(content, "expected the text of a block scalar")
		}
	default:
		if !isScalar(tk) {
			r.failSyntax(tk, "expected a value")
		} else if tk.Type() == token.NullType {
			n.kind = null
		} else {
			n.text = scalarText(tk.RawToken()) // numbers and booleans stay as written
		}
	}
	r.spend(n.pos, 1, len(n.text))
	return n
}

func (r *yamlReader) empty(pos position) *node {
	r.spend(pos, 1, 0)
	return &node{kind: null, pos: pos}
}

// blockValue reads the value of the key or dash owner. It is empty if the next token is
// indented less than owner, or is a sibling of it.
func (r *yamlReader) blockValue(owner *parser.Token, isSibling func(*parser.Token) bool, flow bool) *node {
	pos := tokenPosition(owner)
	ends := func(tk *parser.Token) bool {
		return tk == nil || tk.Column() < owner.Column() || tk.Column() == owner.Column() && isSibling(tk)
	}
	switch tk := r.peek(); {
	case tk.GroupType() != parser.TokenGroupAnchorName:
		if ends(tk) {
			return r.empty(pos)
		}
	case tk.Column() <= owner.Column():
		r.failSyntax(tk, "an anchor must be indented more than its key or dash")
	case tk.Line() == owner.Line() && (len(r.rest) == 1 || ends(r.rest[1])):
		r.next()
		return r.anchored(tk, nil, func() *node { return r.empty(pos) })
	}
	return r.value(flow)
}

func (r *yamlReader) blockList(n *node, flow bool) {
	isDash := func(tk *parser.Token) bool { return tk.Type() == token.SequenceEntryType }
	for column := r.peek().Column(); isDash(r.peek()) && r.peek().Column() == column; {
		n.items = append(n.items, r.blockValue(r.next(), isDash, flow))
	}
}

func (r *yamlReader) blockMap(n *node, flow bool) {
	m := newMapBuilder(r, n)
	for column := r.peek().Column(); r.peek() != nil && r.peek().Column() == column; {
		if flow && r.peek().Type() == token.SequenceEndType {
			break
		}
		r.blockEntry(m, r.next(), flow)
	}
	m.finish()
}

func (r *yamlReader) blockEntry(m *mapBuilder, tk *parser.Token, flow bool) {
	next := r.peek()
	switch tk.GroupType() {
	case parser.TokenGroupMapKeyValue:
		m.add(r.key(tk.Group.First(), flow), r.scalar(tk.Group.Last()))
		endsItem := flow && (next.Type() == token.CollectEntryType || next.Type() == token.SequenceEndType)
		if next != nil && next.Column() > tk.Column() && !endsItem {
			r.failSyntax(next, "the previous key already has a value; check the indentation")
		}
	case parser.TokenGroupMapKey:
		key := r.key(tk, flow)
		if next.Line() == tk.Line() && (next.Type() == token.SequenceEntryType || isKey(next) && next.Column() != tk.Column()) {
			r.failSyntax(next, `a list or map must start on a new line; quote a value that contains ": " or starts with "- "`)
		}
		endsValue := func(tk *parser.Token) bool { return isKey(tk) || tk.Type() == token.MappingStartType }
		m.add(key, r.blockValue(tk, endsValue, flow))
	default:
		r.failSyntax(tk, "expected key: value")
	}
}

// flowItems reads comma-separated items up to the closing bracket or brace.
func (r *yamlReader) flowItems(end token.Type, closer string, item func()) {
	start := r.next()
	for r.peek() != nil && r.peek().Type() != end {
		item()
		if tk := r.peek(); tk.Type() == token.CollectEntryType {
			r.next()
		} else if tk != nil && tk.Type() != end {
			r.failSyntax(tk, "expected , or "+closer)
		}
	}
	if r.next() == nil {
		r.failSyntax(start, "missing "+closer)
	}
}

func (r *yamlReader) flowList(n *node, _ bool) {
	r.flowItems(token.SequenceEndType, "]", func() { n.items = append(n.items, r.value(true)) })
}

func (r *yamlReader) flowMap(n *node, _ bool) {
	m := newMapBuilder(r, n)
	if len(r.rest) > 1 && r.rest[1].Type() == token.CollectEntryType { // the library allows a leading comma
		r.rest[1] = r.rest[0]
		r.next()
	}
	r.flowItems(token.MappingEndType, "}", func() {
		tk := r.next()
		noValue := r.peek().Type() == token.MappingEndType || r.peek().Type() == token.CollectEntryType
		switch {
		case tk.GroupType() == parser.TokenGroupMapKeyValue:
			m.add(r.key(tk.Group.First(), true), r.scalar(tk.Group.Last()))
		case isKey(tk) && noValue:
			m.add(r.key(tk, true), r.empty(tokenPosition(tk)))
		case isKey(tk) && r.peek() != nil:
			m.add(r.key(tk, true), r.value(true))
		case noValue:
			m.add(r.keyName(tk), r.empty(tokenPosition(tk)))
		default:
			r.failSyntax(tk, "expected key: value")
		}
	})
	m.finish()
}

// key reads a group of a key and its colon.
func (r *yamlReader) key(group *parser.Token, flow bool) mapKey {
	tk, colon := group.Group.First(), group.Group.Last()
	if isText(tk) {
		source := strings.TrimLeft(tk.RawToken().Origin, " \r\n")
		multiline := strings.ContainsAny(source, "\r\n")
		if flow {
			multiline = tk.Type() == token.StringType && tk.Line()+lineBreaks(strings.TrimRight(source, " \r\n")) != colon.Line()
		}
		if multiline {
			r.failSyntax(tk, "a key must be on one line with its colon")
		}
	}
	return r.keyName(tk)
}

func (r *yamlReader) keyName(tk *parser.Token) mapKey {
	r.budget.usedValues-- // a key is not a value
	return mapKey{name: r.scalar(tk), pos: tokenPosition(tk), merge: tk.Type() == token.MergeKeyType}
}

func lineBreaks(text string) int {
	return strings.Count(text, "\n") + strings.Count(text, "\r") - strings.Count(text, "\r\n")
}

func tokenPosition(tk *parser.Token) position { return rawTokenPosition(tk.RawToken()) }

func isKey(tk *parser.Token) bool {
	return tk.GroupType() == parser.TokenGroupMapKey || tk.GroupType() == parser.TokenGroupMapKeyValue
}

func isText(tk *parser.Token) bool {
	t := tk.Type()
	return tk.GroupType() == parser.TokenGroupNone && (t == token.StringType || t == token.SingleQuoteType || t == token.DoubleQuoteType)
}

func isScalar(tk *parser.Token) bool {
	switch tk.Type() {
	case token.NullType, token.BoolType, token.MergeKeyType, token.FloatType, token.InfinityType, token.NanType,
		token.IntegerType, token.BinaryIntegerType, token.OctetIntegerType, token.HexIntegerType:
		return tk.GroupType() == parser.TokenGroupNone
	}
	return isText(tk)
}
