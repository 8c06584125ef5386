package why

import (
	"path/filepath"
	"regexp"
	"strings"

	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
)

// The exit statuses of a shell or of env for a command that could not be executed.
const (
	exitNotExecutable = 126
	exitNotFound      = 127
)

var shellShebangRE = regexp.MustCompile(`^#!.*\b(a|ba|da|k|z)?sh\s`)

// diagnoseLineEndings names a script with CRLF line endings among the files that a failed run's command
// or final output names. They break any shell script. Other interpreters, such as Python, accept them,
// so their scripts count only if the #! line could not be executed.
func diagnoseLineEndings(v *taskdir.View, o output) string {
	def := taskview.Definition(v, o.id.Process)
	command := def.Cmdline + " " + strings.Join(def.Argv, " ")
	finalOutput := strings.Join(o.finalLines(maxTailLines), "\n")
	execFailed := *o.run.Exit == exitNotExecutable || *o.run.Exit == exitNotFound
	files := newPathReader(v)
	for _, path := range namedPaths(v, anyPathRE, o.id.Process, command+"\n"+finalOutput) {
		line, hasCRLF := readFirstLine(files, path)
		if !hasCRLF {
			continue
		}
		if filepath.Ext(path) == ".sh" || shellShebangRE.MatchString(line) {
			return describeCRLF(path)
		}
		// The error of env names the interpreter instead of the script.
		isBlamed := strings.Contains(finalOutput, filepath.Base(path)+": ") || strings.Contains(finalOutput, "env: ")
		if execFailed && isBlamed && strings.HasPrefix(line, "#!") {
			return describeCRLF(path)
		}
	}
	return ""
}

// readFirstLine returns the first line of a file, up to its LF, or "" if the file cannot be read.
func readFirstLine(files *pathReader, path string) (line string, hasCRLF bool) {
	line, _, _ = strings.Cut(files.readOnce(path), "\n")
	return line, strings.HasSuffix(line, "\r")
}

func describeCRLF(path string) string {
	return path + " has CRLF (Windows) line endings; convert them to LF"
}
