package api

import (
	"bytes"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/test/support/transcript"
)

// TestOpenAPI compares openapi.json with the routes, the types and their comments.
func TestOpenAPI(t *testing.T) {
	d := openAPIBuilder{docs: typeComments(t), schemas: object{}}
	text, err := json.MarshalIndent(d.document(), "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	text = append(text, '\n')
	const path = "v1/openapi.json"
	if *transcript.Rewrite {
		if err := os.WriteFile(path, text, 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if !bytes.Equal(text, []byte(v1.OpenAPI)) {
		t.Errorf("%s is out of date; run: go test ./scheduler/api -run OpenAPI -rewrite", path)
	}
}

type object = map[string]any

// openAPIBuilder generates the OpenAPI description.
type openAPIBuilder struct {
	docs    map[string]string // by type, and by Type.Field
	schemas object
}

func (b *openAPIBuilder) document() object {
	paths := object{}
	for _, r := range routes {
		if paths[r.path] == nil {
			paths[r.path] = object{}
		}
		paths[r.path].(object)[strings.ToLower(r.method)] = b.operation(r)
	}
	b.schema(reflect.TypeFor[v1.Refusal]())
	b.schema(reflect.TypeFor[v1.Event]())
	return object{
		"openapi": "3.1.0",
		"info":    object{"title": "Dewar scheduler API", "version": "1", "description": "See docs/reference/http-api.md for usage."},
		"servers": []any{object{"url": "http://" + DefaultListen}},
		"paths":   paths,
		"components": object{
			"schemas":         b.schemas,
			"securitySchemes": object{"token": object{"type": "http", "scheme": "bearer"}},
		},
	}
}

var pathParamPattern = regexp.MustCompile(`\{(\w+)\}`)

func (b *openAPIBuilder) operation(r route) object {
	parameters := []any{}
	for _, name := range pathParamPattern.FindAllStringSubmatch(r.path, -1) {
		parameters = append(parameters, object{"name": name[1], "in": "path", "required": true, "schema": object{"type": "string"}})
	}
	for _, p := range r.query {
		parameters = append(parameters, object{"name": p.name, "in": "query", "description": p.description, "schema": object{"type": "string"}})
	}
	if _, changes := r.out.(v1.Done); changes {
		parameters = append(parameters, object{"name": "Idempotency-Key", "in": "header", "schema": object{"type": "string", "maxLength": 100},
			"description": "A unique value for this request. A retry with the same key within a day gets the original response and is not applied again."})
	}
	responses := object{
		"200":     object{"description": "Success.", "content": b.content(r.out, r.path)},
		"default": object{"description": "The request failed.", "content": b.content(v1.Refusal{}, "")},
	}
	if r.leaderOnly {
		responses["307"] = object{"description": "Another node is the leader; repeat the request there.", "headers": object{"Location": object{"schema": object{"type": "string"}}}}
	}
	out := object{"summary": r.description, "operationId": operationID(r), "parameters": parameters, "responses": responses}
	if r.in != nil {
		out["requestBody"] = object{"required": true, "content": b.content(r.in, r.path)}
	}
	if r.minRole != service.Nobody {
		out["security"] = []any{object{"token": []any{r.minRole.String()}}}
	}
	return out
}

func operationID(r route) string {
	var words []string
	for _, part := range strings.FieldsFunc(r.path, func(c rune) bool { return strings.ContainsRune("/{}.", c) }) {
		words = append(words, strings.ToUpper(part[:1])+part[1:])
	}
	return strings.ToLower(r.method) + strings.TrimPrefix(strings.Join(words, ""), "V1")
}

func (b *openAPIBuilder) content(value any, path string) object {
	switch value.(type) {
	case jobFile:
		return object{
			"application/json": object{"schema": object{"type": "object", "required": []string{"jobs"}, "properties": object{
				"jobs": object{"type": "array", "minItems": 1, "maxItems": 1, "items": object{"type": "object"}},
			}, "description": "A job file with exactly one job; `dewar schema` prints its schema."}},
		}
	case stream:
		if path == jobPattern+"/logs" {
			return object{"application/jsonl": object{"schema": b.schema(reflect.TypeFor[v1.LogBatch]())}}
		}
		kind := map[string]string{"/v1/events": "text/event-stream", "/metrics": "text/plain", "/v1/cluster/backup": "application/jsonl"}[path]
		if kind == "" {
			return object{"application/json": object{}}
		}
		return object{kind: object{"schema": object{"type": "string"}}}
	}
	return object{"application/json": object{"schema": b.schema(reflect.TypeOf(value))}}
}

func (b *openAPIBuilder) schema(t reflect.Type) object {
	switch {
	case t == reflect.TypeFor[time.Time]():
		return object{"type": "string", "format": "date-time"}
	case t == reflect.TypeFor[json.RawMessage]():
		return object{"type": "object"}
	}
	switch t.Kind() {
	case reflect.Pointer:
		return b.schema(t.Elem())
	case reflect.String:
		return object{"type": "string"}
	case reflect.Bool:
		return object{"type": "boolean"}
	case reflect.Int, reflect.Int64:
		return object{"type": "integer"}
	case reflect.Float64:
		return object{"type": "number"}
	case reflect.Slice:
		return object{"type": "array", "items": b.schema(t.Elem())}
	case reflect.Map:
		return object{"type": "object", "additionalProperties": b.schema(t.Elem())}
	case reflect.Struct:
		return b.namedSchema(t)
	}
	panic("no schema for " + t.String())
}

func (b *openAPIBuilder) namedSchema(t reflect.Type) object {
	ref := object{"$ref": "#/components/schemas/" + t.Name()}
	if b.schemas[t.Name()] != nil {
		return ref
	}
	properties, required := object{}, []string{}
	b.schemas[t.Name()] = object{"type": "object", "description": b.docs[t.Name()], "properties": properties}
	for _, f := range reflect.VisibleFields(t) {
		if f.Anonymous {
			continue
		}
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		owner := t
		if len(f.Index) > 1 {
			owner = t.FieldByIndex(f.Index[:len(f.Index)-1]).Type
		}
		p := b.schema(f.Type)
		if doc := b.docs[owner.Name()+"."+f.Name]; doc != "" {
			p["description"] = doc
		}
		properties[name] = p
		if options == "" {
			required = append(required, name)
		}
	}
	if !strings.Contains("Scale Restart Kill Peer Reason", t.Name()) { // these are types of requests, whose fields are optional
		b.schemas[t.Name()].(object)["required"] = required
	}
	return ref
}

// typeComments returns the comments of the types in package v1.
func typeComments(t *testing.T) map[string]string {
	docs := map[string]string{}
	sources, err := filepath.Glob("v1/*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, source := range sources {
		f, err := parser.ParseFile(token.NewFileSet(), source, nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		for _, decl := range f.Decls {
			g, ok := decl.(*ast.GenDecl)
			if !ok || g.Tok != token.TYPE {
				continue
			}
			value := g.Specs[0].(*ast.TypeSpec)
			docs[value.Name.Name] = strings.Join(strings.Fields(g.Doc.Text()), " ")
			for _, field := range value.Type.(*ast.StructType).Fields.List {
				if len(field.Names) > 0 {
					docs[value.Name.Name+"."+field.Names[0].Name] = strings.TrimSpace(field.Comment.Text())
				}
			}
		}
	}
	return docs
}
