package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/test/support/needs"
)

// declarations is what a package's tests declare through test/support/needs.
type declarations struct {
	needs.Package
	quick bool // TestMain calls needs.QuickTests
	user  bool // a test or a helper calls needs.User
	tests []testDecl
}

// testDecl is what one test function declares.
type testDecl struct {
	name     string
	repeat   needs.Lanes
	systemd  bool
	install  bool
	user     bool
	smoke    bool
	subtests []string // the subtests to run, such as those of a smoke test; empty means all
}

var laneSets = map[string]needs.Lanes{
	"InViews":       needs.InViews,
	"InV1Guest":     needs.InV1Guest,
	"InV2Guest":     needs.InV2Guest,
	"InOtherGuests": needs.InOtherGuests,
}

// scanFile adds the declarations in a test file. A declaration that would have no effect
// where it stands is an error.
func (d *declarations) scanFile(path string) error {
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, path, nil, parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	s := &scanner{fset: fset, inNeeds: file.Name.Name == "needs", pkg: d}
	for _, decl := range file.Decls {
		s.test = nil
		if fn, ok := decl.(*ast.FuncDecl); ok && isTest(fn) {
			d.tests = append(d.tests, testDecl{name: fn.Name.Name})
			s.test = &d.tests[len(d.tests)-1]
		}
		ast.Inspect(decl, s.visit)
	}
	return s.err
}

func isTest(fn *ast.FuncDecl) bool {
	return fn.Recv == nil && strings.HasPrefix(fn.Name.Name, "Test") && fn.Name.Name != "TestMain"
}

// scanner collects the declarations of one file.
type scanner struct {
	fset    *token.FileSet
	inNeeds bool // the file belongs to package needs, so names are unqualified
	pkg     *declarations
	test    *testDecl // nil outside a test function
	err     error
}

func (s *scanner) visit(node ast.Node) bool {
	switch node := node.(type) {
	case *ast.CompositeLit:
		if s.test == nil && s.needsName(node.Type) == "Package" {
			s.scanPackage(node)
		}
	case *ast.CallExpr:
		switch selected(node.Fun, "programs") {
		case "Dir", "Path", "Container", "WithCrashPoints", "Locate":
			s.pkg.Integration = true
		}
		s.scanCall(node)
	}
	return true
}

func (s *scanner) scanCall(call *ast.CallExpr) {
	name := s.needsName(call.Fun)
	if name == "User" {
		s.pkg.user = true
	}
	if s.test == nil {
		switch name {
		case "QuickTests":
			s.pkg.quick = true
			s.pkg.Integration = true
		case "Repeat", "Smoke":
			s.fail(call, "needs."+name+" must be called in the test function itself")
		}
		return
	}
	switch name {
	case "QuickTests":
		s.fail(call, "needs.QuickTests must be called in TestMain")
	case "Repeat":
		s.test.repeat |= s.lanes(call.Args[len(call.Args)-1])
	case "CgroupV2", "ProjectQuota":
		s.test.repeat |= needs.InV2Guest
	case "Systemd":
		s.test.systemd = true
	case "User":
		s.test.user = true
	case "Lane":
		s.test.install = true
	case "Smoke":
		s.test.smoke = true
		for _, arg := range call.Args[1:] {
			s.test.subtests = append(s.test.subtests, s.stringLiteral(arg))
		}
	}
}

func (s *scanner) scanPackage(lit *ast.CompositeLit) {
	flags := map[string]*bool{
		"Alone":       &s.pkg.Alone,
		"AnyUser":     &s.pkg.AnyUser,
		"FullCheck":   &s.pkg.FullCheck,
		"Integration": &s.pkg.Integration,
		"NoRace":      &s.pkg.NoRace,
	}
	for _, element := range lit.Elts {
		field, ok := element.(*ast.KeyValueExpr)
		if !ok {
			s.fail(element, "the fields of needs.Package must be named")
			return
		}
		switch name := identifier(field.Key); {
		case name == "Repeat":
			s.pkg.Repeat |= s.lanes(field.Value)
		case flags[name] != nil && identifier(field.Value) == "true":
			*flags[name] = true
		default:
			s.fail(field, "the value of "+name+" must be the literal true")
		}
	}
}

// lanes evaluates an expression such as needs.InViews|needs.InV2Guest.
func (s *scanner) lanes(expr ast.Expr) needs.Lanes {
	if or, ok := expr.(*ast.BinaryExpr); ok && or.Op == token.OR {
		return s.lanes(or.X) | s.lanes(or.Y)
	}
	set, ok := laneSets[s.needsName(expr)]
	if !ok {
		s.fail(expr, "lanes must be constants of package needs, joined with |")
	}
	return set
}

func (s *scanner) stringLiteral(expr ast.Expr) string {
	if lit, ok := expr.(*ast.BasicLit); ok {
		if value, err := strconv.Unquote(lit.Value); err == nil {
			return value
		}
	}
	s.fail(expr, "a subtest name must be a string literal")
	return ""
}

func (s *scanner) fail(node ast.Node, message string) {
	if s.err == nil {
		s.err = fmt.Errorf("%s: %s", s.fset.Position(node.Pos()), message)
	}
}

// needsName returns X if expr is needs.X, and "" otherwise.
func (s *scanner) needsName(expr ast.Expr) string {
	if s.inNeeds {
		return identifier(expr)
	}
	return selected(expr, "needs")
}

// selected returns X if expr is pkg.X, and "" otherwise.
func selected(expr ast.Expr, pkg string) string {
	if sel, ok := expr.(*ast.SelectorExpr); ok && identifier(sel.X) == pkg {
		return sel.Sel.Name
	}
	return ""
}

func identifier(expr ast.Expr) string {
	if id, ok := expr.(*ast.Ident); ok {
		return id.Name
	}
	return ""
}
