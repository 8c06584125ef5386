package cli

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/test/support/needs"
)

var (
	// suggestionPattern matches a command line in quotes, at the start of a line, or after a label.
	suggestionPattern = regexp.MustCompile("(?m)(?:[\"`]|^ *|: |<code>)dewar ([^\"`\n;<|]+)")
	commandWord       = regexp.MustCompile(`^[a-z][a-z-]*$`)
	flagWord          = regexp.MustCompile(`^(--[a-z][a-z-]*|-[a-zA-Z]\b)`)
)

// TestSuggestedCommandsExist checks the commands and flags in all strings of the programs against
// the command tree.
func TestSuggestedCommandsExist(t *testing.T) {
	needs.AnyUser(t)
	root, _ := newTestRoot()
	files, checked := token.NewFileSet(), 0
	err := filepath.WalkDir("..", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && (path == "../test" || path == "../packaging" || entry.Name() == "testdata" || entry.Name() == ".git") {
			return fs.SkipDir
		}
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for _, declaration := range file.Decls {
			for _, line := range suggestionsIn(declaration) {
				checked++
				if err := checkCommandLine(root, strings.Fields(line)); err != nil {
					t.Errorf("%v suggests %q: %v", files.Position(declaration.Pos()), "dewar "+line, err)
				}
			}
		}
		return nil
	})
	if err != nil || checked < 200 {
		t.Errorf("checked %d commands: %v", checked, err)
	}
}

// suggestionsIn returns the command lines in a declaration, without the program's name. A string
// that starts with a space and a flag continues the command before it.
func suggestionsIn(declaration ast.Decl) (lines []string) {
	stringOf := func(n ast.Node) string {
		literal, ok := n.(*ast.BasicLit)
		if !ok || literal.Kind != token.STRING {
			return ""
		}
		value, _ := strconv.Unquote(literal.Value)
		return value
	}
	ast.Inspect(declaration, func(n ast.Node) bool {
		if call, ok := n.(*ast.CallExpr); ok && len(call.Args) > 0 && strings.Contains(fmt.Sprint(call.Fun), "Advise") {
			lines = append(lines, stringOf(call.Args[0]))
		}
		value := stringOf(n)
		if strings.HasPrefix(value, " --") && len(lines) > 0 {
			lines = append(lines, lines[len(lines)-1]+value)
		}
		for _, match := range suggestionPattern.FindAllStringSubmatch(value, -1) {
			lines = append(lines, match[1])
		}
		return true
	})
	return lines
}

// checkCommandLine returns an error for the first command or flag that does not exist. Other words
// are arguments or placeholders.
func checkCommandLine(cmd *cobra.Command, words []string) error {
	for i, word := range words {
		flag := flagWord.FindString(word)
		switch {
		case word == "--" || cmd.DisableFlagParsing:
			return nil
		case flag != "":
			if !hasFlag(cmd, flag) {
				return fmt.Errorf("%s has no flag %s", cmd.CommandPath(), flag)
			}
		case !cmd.HasSubCommands():
		case !commandWord.MatchString(word): // the subcommand is a placeholder
			return nil
		default:
			sub, _, _ := cmd.Find(words[i : i+1])
			if sub == cmd {
				return fmt.Errorf("%s has no command %s", cmd.CommandPath(), word)
			}
			cmd = sub
		}
	}
	return nil
}

func hasFlag(cmd *cobra.Command, flag string) bool {
	cmd.InitDefaultHelpFlag()
	if name, long := strings.CutPrefix(flag, "--"); long {
		return cmd.Flag(name) != nil
	}
	return cmd.Flags().ShorthandLookup(flag[1:]) != nil || cmd.InheritedFlags().ShorthandLookup(flag[1:]) != nil
}
