package file

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/task"
)

// kind describes how a node is decoded to a T, and the JSON Schema of such values.
type kind[T any] struct {
	decode func(d *decoder, n *node, to *T)
	schema func(defs schema) schema
}

// The functions that build kinds and rows are not inlined. Each of their hundreds of calls in the tables
// would get a copy of their closures, which adds 190 KB to the programs.

type schema = map[string]any

// templatePattern matches a template, whose value is known only once it is bound.
const templatePattern = `\{\{[^{}]*\}\}`

func fixedSchema(s schema) func(schema) schema { return func(schema) schema { return s } }

// scalarKind returns a kind for scalars that parse decodes. A value that depends on a launch
// variable cannot be parsed yet: the field keeps its default, or the value is rejected if it
// will not be parsed again later.
//
//go:noinline
func scalarKind[T any](expected string, s schema, parse func(string) (T, error)) kind[T] {
	return kind[T]{
		decode: func(d *decoder, n *node, to *T) {
			deferredUses := d.deferredUses
			text, ok := d.text(n, expected)
			if d.forScheduler() && d.deferredUses > deferredUses {
				d.fail(n.pos, "%s uses a variable that is bound at launch: under a scheduler, only strings can do that, not %s", d.subject(), expected)
			}
			if !ok {
				return
			}
			if len(text) > maxParsedSize {
				d.fail(n.pos, "%s is too long for %s: %d bytes (limit %d)", d.subject(), expected, len(text), maxParsedSize)
				return
			}
			value, err := parse(text)
			if err != nil {
				d.fail(n.pos, "%s: %s", d.subject(), err)
				return
			}
			d.warnMissingUnit(n, text, value)
			*to = value
		},
		schema: fixedSchema(s),
	}
}

// text keeps the templates that a launch will bind.
var text = kind[string]{
	decode: func(d *decoder, n *node, to *string) {
		*to, _ = d.text(n, "a string")
	},
	schema: fixedSchema(schema{"type": []string{"string", "number", "boolean"}}),
}

var boolean = scalarKind("true or false",
	schema{"anyOf": []any{schema{"type": "boolean"}, patternSchema(`^(true|True|TRUE|false|False|FALSE)$`)}},
	func(text string) (bool, error) {
		if value, ok := parseBoolean(text); ok {
			return value, nil
		}
		return false, fmt.Errorf("invalid boolean %s: expected true or false", task.Quote(text))
	})

// parseBoolean parses the booleans of YAML 1.2's core schema. The additional ones of YAML 1.1,
// such as yes and off, are strings.
func parseBoolean(text string) (value, ok bool) {
	switch text {
	case "true", "True", "TRUE":
		return true, true
	case "false", "False", "FALSE":
		return false, true
	}
	return false, false
}

//go:noinline
func integer(minimum int) kind[int] {
	return scalarKind("an integer",
		schema{"anyOf": []any{schema{"type": "integer", "minimum": minimum}, patternSchema(`^[+]?[0-9]+$`)}},
		parseInteger)
}

var number = scalarKind("a number",
	schema{"anyOf": []any{schema{"type": "number", "exclusiveMinimum": 0}, patternSchema(`^[+]?[0-9.]+(e[+-]?[0-9]+)?$`)}},
	func(text string) (float64, error) {
		f, err := strconv.ParseFloat(text, 64)
		if err == nil {
			return f, nil
		}
		if thousandths, err := strconv.Atoi(strings.TrimSuffix(text, "m")); err == nil { // as in Kubernetes
			return 0, fmt.Errorf("invalid number %s: write %v", task.Quote(text), float64(thousandths)/1000)
		}
		return 0, fmt.Errorf("invalid number %s", task.Quote(text))
	})

var duration = scalarKind("a duration",
	schema{"anyOf": []any{schema{"type": "number", "minimum": 0}, patternSchema(`^[+]?[0-9.]+(e[+-]?[0-9]+|( *[A-Za-zµμ]+ *[0-9.]+)* *[A-Za-zµμ]+ *)?$`)}},
	task.ParseDuration)

const sizePattern = `^[+]?[0-9.]+(e[+-]?[0-9]+)? *([KMGTkmgt]([iI][bB]?)?|[KMGT]B|[kmgt][bB]|[bB])?$`

var size = scalarKind("a size",
	schema{"anyOf": []any{schema{"type": "integer", "exclusiveMinimum": 0}, patternSchema(sizePattern)}},
	task.ParseSize)

var signal = scalarKind("a signal",
	schema{"anyOf": []any{schema{"type": "integer", "minimum": 1, "maximum": 64}, patternSchema(`^([0-9]+|[A-Za-z][A-Za-z0-9+]+)$`)}},
	task.ParseSignal)

// patternSchema returns the schema for strings that match a pattern or contain a template.
func patternSchema(pattern string) schema {
	return schema{"type": "string", "pattern": pattern + "|" + templatePattern}
}

// choice accepts any text: task.Validate checks it.
//
//go:noinline
func choice[T ~string](options []T) kind[T] {
	words := make([]any, len(options))
	for i, w := range options {
		words[i] = string(w)
	}
	return scalarKind("a string",
		schema{"anyOf": []any{schema{"enum": words}, schema{"type": "string", "pattern": templatePattern}}},
		func(text string) (T, error) { return T(text), nil })
}

// positive rejects an explicit zero, because the zero value of the type means that the field is
// not set.
//
//go:noinline
func positive[T ~int | ~int64 | ~float64](k kind[T]) kind[T] {
	return kind[T]{
		decode: func(d *decoder, n *node, to *T) {
			value, failures, deferredUses := T(1), d.failures, d.deferredUses
			k.decode(d, n, &value)
			switch {
			case d.failures > failures || d.deferredUses > deferredUses: // the default stays
			case value == 0:
				d.fail(n.pos, "%s must be positive, not 0", d.subject())
			default:
				*to = value
			}
		},
		schema: func(defs schema) schema { return withZeroBound(k.schema(defs), "exclusiveMinimum") },
	}
}

// optional makes a kind for values whose absence has a meaning.
//
//go:noinline
func optional[T any](k kind[T]) kind[*T] {
	return kind[*T]{
		decode: func(d *decoder, n *node, to **T) {
			*to = new(T)
			k.decode(d, n, *to)
		},
		schema: k.schema,
	}
}

//go:noinline
func listOf[T any](k kind[T]) kind[[]T] {
	return kind[[]T]{
		decode: func(d *decoder, n *node, to *[]T) {
			if n.kind != list {
				d.fail(n.pos, "%s must be a list, not %s", d.subject(), n.kind)
				return
			}
			if limit := d.budget.limits.items; len(n.items) > limit {
				d.fail(n.pos, "%s has %d items (limit %d)", d.subject(), len(n.items), limit)
				return
			}
			*to = make([]T, len(n.items))
			for i, item := range n.items {
				d.descend(i, func() { decodeNonNull(d, k, item, &(*to)[i]) })
			}
		},
		schema: func(defs schema) schema { return schema{"type": "array", "items": k.schema(defs)} },
	}
}

//go:noinline
func mapOf[T any](k kind[T]) kind[map[string]T] {
	return kind[map[string]T]{
		decode: func(d *decoder, n *node, to *map[string]T) {
			if n.kind != object {
				d.fail(n.pos, "%s must be a map, not %s%s", d.subject(), n.kind, mapExamples[d.subject()])
				return
			}
			*to = make(map[string]T, len(n.fields))
			for _, m := range n.fields {
				if !d.spend(m.value, 0, len(m.key)) {
					return
				}
				var value T
				d.descend(m.key, func() { decodeNonNull(d, k, m.value, &value) })
				(*to)[m.key] = value
			}
		},
		schema: func(defs schema) schema {
			return schema{"type": "object", "additionalProperties": k.schema(defs)}
		},
	}
}

// decodeNonNull decodes a value and rejects null.
func decodeNonNull[T any](d *decoder, k kind[T], n *node, to *T) {
	if n.kind == null {
		d.fail(n.pos, `%s has no value: set one (use "" for an empty string), or remove the field`, d.subject())
		return
	}
	k.decode(d, n, to)
}

// oneOrMore is listOf for a list that may also be written as its only item.
//
//go:noinline
func oneOrMore[T any](k kind[T]) kind[[]T] {
	many, one := listOf(k), singleItemList(k)
	return kind[[]T]{
		decode: func(d *decoder, n *node, to *[]T) {
			if n.kind == list {
				many.decode(d, n, to)
			} else {
				one.decode(d, n, to)
			}
		},
		schema: func(defs schema) schema { return schema{"anyOf": []any{many.schema(defs), one.schema(defs)}} },
	}
}

// orScalar returns a kind for a map that may also be written as a scalar, which short decodes.
//
//go:noinline
func orScalar[T any](k, short kind[T]) kind[T] {
	return kind[T]{
		decode: func(d *decoder, n *node, to *T) {
			if n.kind == scalar {
				short.decode(d, n, to)
			} else {
				k.decode(d, n, to)
			}
		},
		schema: func(defs schema) schema { return schema{"anyOf": []any{k.schema(defs), short.schema(defs)}} },
	}
}
