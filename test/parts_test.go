package test

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"testing"

	"golang.org/x/tools/go/packages"

	"github.com/dewarhq/dewar/test/support/needs"
)

// TestSupervisorParts: the parts that supervisor/doc.go lists own their fields. Another part
// does not touch them. The loop may read them, and set them in a literal, but not change them.
// The exceptions are those of doc.go.
func TestSupervisorParts(t *testing.T) {
	needs.AnyUser(t)
	mode := packages.NeedSyntax | packages.NeedTypes | packages.NeedTypesInfo
	loaded, err := packages.Load(&packages.Config{Mode: mode}, "github.com/dewarhq/dewar/supervisor")
	if err != nil || packages.PrintErrors(loaded) > 0 {
		t.Fatalf("load the supervisor: %v", err)
	}
	p := loaded[0]
	parts, owners := partsOf(t, p)
	for _, file := range p.Syntax {
		for _, decl := range file.Decls {
			f, ok := decl.(*ast.FuncDecl)
			if !ok {
				continue
			}
			self := typeServedBy(f)
			changed := changedIn(f)
			for n := range ast.Preorder(f) {
				field, ok := n.(*ast.SelectorExpr)
				if !ok {
					continue
				}
				owner := owners[p.TypesInfo.Uses[field.Sel]]
				mayRead := !parts[self] || owner == "launchedTask" || self == "quarantinedTask" && owner == "cleanup"
				if owner != "" && owner != self && (!mayRead || changed[field]) {
					t.Errorf("%s: %s.%s reaches into %s.%s: give its owner a method",
						p.Fset.Position(field.Pos()), self, f.Name, owner, field.Sel)
				}
			}
		}
	}
}

// partsOf returns the parts that the package's comment lists, and the part of each of their fields.
func partsOf(t *testing.T, p *packages.Package) (parts map[string]bool, owners map[types.Object]string) {
	parts, owners = map[string]bool{}, map[types.Object]string{}
	row := regexp.MustCompile(`(?m)^\t(\w+)  `)
	for _, file := range p.Syntax {
		for _, m := range row.FindAllStringSubmatch(file.Doc.Text(), -1) {
			part, ok := p.Types.Scope().Lookup(m[1]).(*types.TypeName)
			if !ok {
				t.Fatalf("doc.go lists %s, which is not a type", m[1])
			}
			parts[m[1]] = true
			for field := range part.Type().Underlying().(*types.Struct).Fields() {
				owners[field] = m[1]
			}
		}
	}
	if len(parts) == 0 {
		t.Fatal("doc.go lists no parts")
	}
	return parts, owners
}

// typeServedBy returns the type of a method's receiver, or of a function's first result: a
// constructor belongs to what it makes.
func typeServedBy(f *ast.FuncDecl) string {
	list := f.Recv
	if list == nil {
		list = f.Type.Results
	}
	if list.NumFields() == 0 {
		return ""
	}
	if pointer, ok := list.List[0].Type.(*ast.StarExpr); ok {
		return types.ExprString(pointer.X)
	}
	return types.ExprString(list.List[0].Type)
}

// changedIn returns the fields that f assigns to, deletes from or takes the address of.
func changedIn(f *ast.FuncDecl) map[*ast.SelectorExpr]bool {
	changed := map[*ast.SelectorExpr]bool{}
	var mark func(ast.Expr)
	mark = func(e ast.Expr) {
		switch e := e.(type) {
		case *ast.SelectorExpr:
			changed[e] = true
			mark(e.X)
		case *ast.IndexExpr:
			mark(e.X)
		}
	}
	for n := range ast.Preorder(f) {
		switch n := n.(type) {
		case *ast.AssignStmt:
			for _, e := range n.Lhs {
				mark(e)
			}
		case *ast.IncDecStmt:
			mark(n.X)
		case *ast.UnaryExpr:
			if n.Op == token.AND {
				mark(n.X)
			}
		case *ast.CallExpr:
			if name := types.ExprString(n.Fun); name == "delete" || name == "clear" {
				mark(n.Args[0])
			}
		}
	}
	return changed
}
