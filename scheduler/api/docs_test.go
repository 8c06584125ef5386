package api

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/test/support/transcript"
)

// TestRouteTable compares the table of routes in the manual with the server's routes.
func TestRouteTable(t *testing.T) {
	const path = "../../docs/reference/http-api.md"
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	table := regexp.MustCompile(`(?m)^\| Route \|.*\n(\|.*\n)*`)
	if !table.Match(page) {
		t.Fatalf("%s has no table of routes", path)
	}
	want := table.ReplaceAllLiteral(page, []byte(routeTable()))
	if *transcript.Rewrite {
		if err := os.WriteFile(path, want, 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if string(page) != string(want) {
		t.Errorf("%s is out of date; run: go test ./scheduler/api -run RouteTable -rewrite", path)
	}
}

// routeTable returns the routes as a Markdown table.
func routeTable() string {
	var b strings.Builder
	b.WriteString("| Route | Role | Description |\n|---|---|---|\n")
	for _, r := range routes {
		role := "`" + r.minRole.String() + "`"
		if r.minRole == service.Nobody {
			role = "none"
		}
		path := strings.Replace(r.path, jobPattern, "/v1/jobs/KEY", 1)
		var names []string
		for _, p := range r.query {
			names = append(names, "`"+p.name+"`")
		}
		description := r.description
		if len(names) > 0 {
			description += " Query: " + strings.Join(names, ", ") + "."
		}
		fmt.Fprintf(&b, "| `%s %s` | %s | %s |\n", r.method, path, role, description)
	}
	return b.String()
}

// TestCauseReference compares the manual's list of codes with their constants.
func TestCauseReference(t *testing.T) {
	file, err := parser.ParseFile(token.NewFileSet(), "v1/causes.go", nil, parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	var b strings.Builder
	for _, decl := range file.Decls {
		group, ok := decl.(*ast.GenDecl)
		if !ok || group.Tok != token.CONST {
			continue
		}
		subject := regexp.MustCompile(`^Codes \w+ ([^.]+)`).FindStringSubmatch(group.Doc.Text())[1]
		fmt.Fprintf(&b, "\nCodes of %s:\n\n", subject)
		for _, spec := range group.Specs {
			constant := spec.(*ast.ValueSpec)
			code := strings.Trim(constant.Values[0].(*ast.BasicLit).Value, `"`)
			fmt.Fprintf(&b, "- `%s`: %s\n", code, strings.TrimSpace(constant.Comment.Text()))
		}
	}
	transcript.Section(t, "../../docs/reference/states.md", "causes", b.String())
}
