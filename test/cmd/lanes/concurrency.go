package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"strings"
)

// isConcurrent reports whether the package's code, apart from its tests, starts goroutines or
// synchronizes those of its callers.
func (p *testPackage) isConcurrent() (bool, error) {
	for _, path := range p.Imports {
		if path == "sync" || path == "sync/atomic" || strings.HasPrefix(path, "golang.org/x/sync/") {
			return true, nil
		}
	}
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return false, err
		}
		for node := range ast.Preorder(file) {
			if startsGoroutine(node) {
				return true, nil
			}
		}
	}
	return false, nil
}

func startsGoroutine(node ast.Node) bool {
	switch node := node.(type) {
	case *ast.GoStmt:
		return true
	case *ast.SelectorExpr:
		return node.Sel.Name == "AfterFunc" // of time or context
	}
	return false
}
