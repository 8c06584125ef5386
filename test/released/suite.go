package released

import (
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// modulePath matches a string literal through which a test can reach files of its module. Tests run
// in the directory of their package.
var modulePath = regexp.MustCompile("^[\"`](\\./)?(\\.\\.|testdata)[/\"`]")

// sharedNames are the declarations that affect every test of a package, although none names them.
var sharedNames = []string{"TestMain", "init", "_"}

// suite is the source of one package's tests.
type suite struct {
	tests []string

	// byName holds the top-level declarations. Types are not resolved, so a name stands for all
	// functions and methods that have it. That can only make a test seem to use more than it does.
	byName map[string][]*declaration
}

// declaration is a function, a method, or a block of types, constants or variables.
type declaration struct {
	text       string
	uses       []string // every identifier in it
	readsFiles bool     // it embeds a file or contains a modulePath
}

// testCode is a test function with all declarations that it uses, directly or indirectly.
type testCode struct {
	texts      []string // sorted, so that moving code changes nothing
	readsFiles bool
}

// parseSuite reads the test files that go test would compile in dir.
func parseSuite(dir string) (*suite, error) {
	pkg, err := build.ImportDir(dir, 0)
	if err != nil {
		return nil, err
	}
	s := &suite{byName: map[string][]*declaration{}}
	for _, name := range slices.Concat(pkg.TestGoFiles, pkg.XTestGoFiles) {
		if err := s.parseFile(filepath.Join(dir, name)); err != nil {
			return nil, err
		}
	}
	return s, nil
}

func (s *suite) parseFile(path string) error {
	source, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	file, err := parser.ParseFile(token.NewFileSet(), path, source, parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	embeds := slices.ContainsFunc(file.Imports, func(spec *ast.ImportSpec) bool { return spec.Path.Value == `"embed"` })
	for _, node := range file.Decls {
		text := source[node.Pos()-file.FileStart : node.End()-file.FileStart]
		d := &declaration{text: string(text), uses: identifiers(node), readsFiles: embeds || hasModulePath(node)}
		for _, name := range declaredNames(node) {
			s.byName[name] = append(s.byName[name], d)
			if strings.HasPrefix(name, "Test") && name != "TestMain" {
				s.tests = append(s.tests, name)
			}
		}
	}
	return nil
}

func identifiers(root ast.Node) []string {
	var names []string
	for node := range ast.Preorder(root) {
		if identifier, ok := node.(*ast.Ident); ok {
			names = append(names, identifier.Name)
		}
	}
	return names
}

func hasModulePath(root ast.Node) bool {
	for node := range ast.Preorder(root) {
		if literal, ok := node.(*ast.BasicLit); ok && modulePath.MatchString(literal.Value) {
			return true
		}
	}
	return false
}

// declaredNames returns the names through which a test can use a declaration. An exported method,
// such as ServeHTTP, is also used through its type, because another package may call it.
func declaredNames(decl ast.Decl) []string {
	if function, ok := decl.(*ast.FuncDecl); ok {
		if function.Recv != nil && function.Name.IsExported() {
			return append(identifiers(function.Recv.List[0].Type), function.Name.Name)
		}
		return []string{function.Name.Name}
	}
	var names []string
	for _, spec := range decl.(*ast.GenDecl).Specs {
		switch spec := spec.(type) {
		case *ast.TypeSpec:
			names = append(names, spec.Name.Name)
		case *ast.ValueSpec:
			for _, name := range spec.Names {
				names = append(names, name.Name)
			}
		}
	}
	return names
}

// codeOf returns the code on which the named test depends.
func (s *suite) codeOf(test string) testCode {
	var code testCode
	seen := map[*declaration]bool{}
	names := append([]string{test}, sharedNames...)
	for i := 0; i < len(names); i++ { // names grows
		for _, d := range s.byName[names[i]] {
			if seen[d] {
				continue
			}
			seen[d] = true
			names = append(names, d.uses...)
			code.texts = append(code.texts, d.text)
			code.readsFiles = code.readsFiles || d.readsFiles
		}
	}
	slices.Sort(code.texts)
	return code
}
