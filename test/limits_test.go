package test

import (
	"fmt"
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"text/template"
	"time"

	"github.com/apache/thrift/lib/go/thrift"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/transcript"
)

// The table of input limits takes its numbers from the source, and lists every maximum that the
// packages of task files declare at their top level.
func TestInputLimits(t *testing.T) {
	needs.AnyUser(t)
	notInputLimits := []string{"task.MaxProbeDelay", "task.maxCycles", "task/file.maxFlowWidth"}

	c := &constants{T: t, values: map[string][]ast.Expr{}, parsed: map[string]bool{}, used: map[string]bool{}}
	table, err := template.New("limits.md").Funcs(template.FuncMap{
		"number": func(name string) string { return groupDigits(c.lookup(name)) },
		"size": func(name string) string {
			return sizeUnit.ReplaceAllString(task.Size(c.lookup(name)).String(), " ${1}iB")
		},
		"duration":    func(name string) string { return task.Duration(c.lookup(name)).String() },
		"thriftDepth": func() int { return thrift.DEFAULT_RECURSION_DEPTH },
	}).ParseFiles("testdata/limits.md")
	if err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	if err := table.Execute(&text, nil); err != nil {
		t.Fatal(err)
	}
	transcript.Section(t, "../docs/reference/limits.md", "limits", text.String())

	isLimit := regexp.MustCompile(`^task(/file)?\.[mM]ax[A-Z]`)
	for _, name := range c.topLevel {
		if isLimit.MatchString(name) && !c.used[name] && !slices.Contains(notInputLimits, name) {
			t.Errorf("%s is missing from testdata/limits.md", name)
		}
	}
}

var sizeUnit = regexp.MustCompile(`([KMGT])B$`)

func groupDigits(n int64) string {
	if n < 1000 {
		return fmt.Sprint(n)
	}
	return fmt.Sprintf("%s,%03d", groupDigits(n/1000), n%1000)
}

// constants evaluates constants in the source, because most limits are not exported. A name is
// DIRECTORY.CONSTANT, or DIRECTORY.DECLARATION.FIELD for a field of a struct literal.
type constants struct {
	*testing.T
	values   map[string][]ast.Expr // by name; several if functions use the same one
	topLevel []string              // names of the constants outside functions
	parsed   map[string]bool       // by directory
	used     map[string]bool       // by name
}

func (c *constants) lookup(name string) int64 {
	c.used[name] = true
	n, ok := constant.Int64Val(constant.ToInt(c.valueOf(name)))
	if !ok {
		c.Fatalf("%s is not an integer", name)
	}
	return n
}

func (c *constants) valueOf(name string) constant.Value {
	if unit, ok := map[string]time.Duration{"time.Second": time.Second, "time.Minute": time.Minute, "time.Hour": time.Hour}[name]; ok {
		return constant.MakeInt64(int64(unit))
	}
	dir, _, _ := strings.Cut(name, ".")
	c.parseDir(dir)
	if n := len(c.values[name]); n != 1 {
		c.Fatalf("%s has %d declarations", name, n)
	}
	return c.evaluate(dir, c.values[name][0])
}

func (c *constants) evaluate(dir string, e ast.Expr) constant.Value {
	switch e := e.(type) {
	case *ast.BasicLit:
		return constant.MakeFromLiteral(e.Value, e.Kind, 0)
	case *ast.Ident:
		return c.valueOf(dir + "." + e.Name)
	case *ast.SelectorExpr: // of a package whose name is its directory
		return c.valueOf(fmt.Sprint(e.X, ".", e.Sel))
	case *ast.CallExpr: // a conversion
		return c.evaluate(dir, e.Args[0])
	case *ast.BinaryExpr:
		x, y := c.evaluate(dir, e.X), c.evaluate(dir, e.Y)
		if bits, _ := constant.Uint64Val(y); e.Op == token.SHL {
			return constant.Shift(x, e.Op, uint(bits))
		}
		return constant.BinaryOp(x, e.Op, y)
	}
	c.Fatalf("cannot evaluate a %T in %s", e, dir)
	return nil
}

func (c *constants) parseDir(dir string) {
	if c.parsed[dir] {
		return
	}
	c.parsed[dir] = true
	paths, _ := filepath.Glob(filepath.Join("..", dir, "*.go")) // the pattern is valid
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			c.Fatal(err)
		}
		for _, decl := range file.Decls {
			c.addDeclaration(dir, decl)
		}
	}
}

func (c *constants) addDeclaration(dir string, decl ast.Decl) {
	function, isFunction := decl.(*ast.FuncDecl)
	var owner string // the name before the field of a struct literal
	if isFunction {
		owner = dir + "." + function.Name.Name
	}
	for node := range ast.Preorder(decl) {
		switch node := node.(type) {
		case *ast.ValueSpec:
			for i, value := range node.Values {
				name := dir + "." + node.Names[i].Name
				c.values[name] = append(c.values[name], value)
				if !isFunction {
					owner = name
					c.topLevel = append(c.topLevel, name)
				}
			}
		case *ast.KeyValueExpr:
			name := fmt.Sprint(owner, ".", node.Key)
			c.values[name] = append(c.values[name], node.Value)
		}
	}
}
