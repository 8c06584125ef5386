package file

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	textutil "github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task"
)

// envFile is an item of env_file.
type envFile struct {
	path     string
	format   envFormat
	required bool
	node     *node
}

type envFormat string

const (
	formatLiteral envFormat = "literal"
	formatDotenv  envFormat = "dotenv"
)

func defaultEnvFile() envFile { return envFile{format: formatLiteral, required: true} }

// envPath is read during decoding, so it cannot depend on a launch variable.
var envPath = scalarKind("a path", text.schema(nil), func(text string) (string, error) { return text, nil })

var envFiles = structure[envFile]{
	name:     "an env file",
	doc:      "A file of environment variables. A path alone is equivalent to {path: PATH}.",
	defaults: defaultEnvFile,
	rows: []row[envFile]{
		field("path", envPath, func(f *envFile) *string { return &f.path }, "Path of the file, relative to the task file.").require(),
		field("format", checkedChoice(formatLiteral, formatDotenv), func(f *envFile) *envFormat { return &f.format },
			"literal: one NAME=value per line, without escapes or variables. dotenv: the rules of Docker Compose."),
		field("required", boolean, func(f *envFile) *bool { return &f.required }, "false: skip the file if it does not exist."),
	},
}

var envFileSpellings = orScalar(envFiles.kind(), converted(envPath, func(path string) envFile {
	f := defaultEnvFile()
	f.path = path
	return f
}))

var envFileList = oneOrMore(kind[envFile]{
	decode: func(d *decoder, n *node, to *envFile) {
		envFileSpellings.decode(d, n, to)
		to.node = n
	},
	schema: envFileSpellings.schema,
})

// envFileContents is the result of reading an env_file. Each path is read once, however
// many processes name it, which also lets them share a pipe.
type envFileContents struct {
	text string
	err  error
}

// withEnvFiles returns env together with the variables of the files. Later files take precedence
// over earlier ones, and env over all. taskEnv is only for references.
func (d *decoder) withEnvFiles(files []envFile, env, taskEnv map[string]string) map[string]string {
	if d.readFile == nil && d.mode.onlyChecks() {
		return env
	}
	merged := make(map[string]string)
	scope := d.newDotenvScope(env, merged, taskEnv)
	for _, f := range files {
		if f.path == "" || d.errs.full() || d.stopped() {
			continue
		}
		vars, err := d.parseEnvFile(f, scope)
		if err != nil && (f.required || !errors.Is(err, fs.ErrNotExist)) {
			d.descend("env_file", func() { d.fail(f.node.pos, "env_file: %s%s", err, missingSpaceHint(f.node, "path")) })
		}
		if d.spendEnv(f.node, vars) {
			maps.Copy(merged, vars)
		}
	}
	if len(merged) == 0 {
		return env
	}
	d.addEnvFileNames(merged)
	if d.mode == jobsMode {
		for name, value := range merged {
			merged[name] = escapeUnmarked(value)
		}
	}
	maps.Copy(merged, env)
	return merged
}

// envFileNamesField is the field of a request to a scheduler that holds task.Job.EnvFileNames.
const envFileNamesField = "x-dewar-env-file-names"

func (d *decoder) addEnvFileNames(vars map[string]string) {
	entry := d.currentEntry()
	if d.envFileNames[entry] == nil {
		d.envFileNames[entry] = make(map[string]bool, len(vars))
	}
	for name := range vars {
		d.envFileNames[entry][name] = true
	}
}

// recordEnvFileNames notes which variables of an entry are from an env_file. In a request to a
// scheduler, the client has read those files, so the names are unknown unless it lists them.
func (f *File) recordEnvFileNames(e *Entry, read map[string]bool) {
	isListed := f.envFileNames != nil && f.envFileNames.kind == list
	if f.ReadFile == nil && !isListed {
		return
	}
	e.EnvFileNames = slices.AppendSeq([]string{}, maps.Keys(read))
	slices.Sort(e.EnvFileNames)
	if isListed {
		for _, item := range f.envFileNames.items {
			e.EnvFileNames = append(e.EnvFileNames, item.text)
		}
	}
	if e.Job != nil {
		e.Job.EnvFileNames = e.EnvFileNames
	}
}

// spendEnv charges a copy of env to the budget, and reports whether it is within the limits.
func (d *decoder) spendEnv(n *node, env map[string]string) bool {
	size := 0
	for name, value := range env {
		size += len(name) + len(value)
	}
	return d.spend(n, len(env), size)
}

// parseEnvFile returns the variables of a file. Errors and warnings do not quote the file, which
// may contain secrets.
func (d *decoder) parseEnvFile(f envFile, scope dotenvScope) (map[string]string, error) {
	if d.readFile == nil {
		return nil, fmt.Errorf("cannot read %s in this context: put its variables in env", task.Quote(f.path))
	}
	path := d.resolvePath(f.path)
	contents := d.envFiles[f.path]
	if contents == nil {
		contents = &envFileContents{}
		contents.text, contents.err = d.readEnvText(path)
		d.envFiles[f.path] = contents
	}
	if contents.err != nil || !d.spend(f.node, 0, len(contents.text)) {
		return nil, contents.err
	}
	warn := func(line int, message string) {
		d.warnOnce(f.node.pos, fmt.Sprintf("env_file: line %d of %s %s", line, path, message))
	}
	if f.format != formatDotenv {
		return parseLiteralEnv(path, contents.text, warn)
	}
	return parseDotenv(path, contents.text, warn, scope)
}

// warnOnce is warn for a message that every process that names the same file would repeat.
func (d *decoder) warnOnce(pos position, message string) {
	for _, w := range d.warnings[d.currentEntry()] {
		if w.Sentence == message {
			return
		}
	}
	d.warn(pos, "%s", message)
}

func (d *decoder) readEnvText(path string) (string, error) {
	data, err := d.readFile(path)
	if err != nil {
		return "", err
	}
	if len(data) > MaxEnvFileSize {
		return "", fmt.Errorf("%s is too large (limit %d MiB)", path, MaxEnvFileSize>>20)
	}
	decoded, err := textutil.Decode(data)
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	return decoded, nil
}
