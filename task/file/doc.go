// Package file reads the task and job files that users write.
//
// The package is public: a change to its exported names requires an upgrade step in the changelog.
//
// Its input is text in YAML or JSON. Its output is tasks with templates expanded and
// defaults filled in, and warnings; or the errors (up to 100), each as file:line:col:
// sentence.
//
//	text ──▶ tree of nodes with positions ──▶ table of fields ──▶ task.Task ──▶ task.Validate
//	         yaml.go, json.go                  fields.go             │              │
//	                                             │                   ▼              ▼
//	                                             ▼                entries,    paths, turned into
//	                                        Schema (JSON)         warnings    positions again
//
// A file is one task, or {task: ...}, or {tasks: [...]}, or {jobs: [...]}. There is
// one table of fields. The decoder walks it, Schema prints it, and a test compares it
// with the Go types, so that the three cannot drift apart.
//
// Some fields have two spellings, of which a file may use one: Aurora's
// health_check_config, which may also be in the job, for check; check for a list of
// one in checks. A problem found in a Task is reported at the spelling that the file
// uses (node.sourcePath).
//
// One check cannot be made on a Task, because its templates are already bound: each
// port that a check or a call connects to must be given to a process (decoder.checkPorts).
//
// Text that is valid JSON is read as JSON, and everything else as YAML, by go.yaml.in/yaml.
// Anchors, aliases and merge keys (<<) are supported; tags and a second document are rejected.
// A scalar takes the type of its field, quoted or not: "3" is a number
// where a number is expected, 1.10 is the text "1.10" where text is. A field without a
// value is an error.
//
// Size, depth and counts are limited, also after aliases, templates and env files are
// expanded (limits.go). Within the limits, time and memory are linear in the expanded size.
//
// The package is separate from task so that the supervisor, which reads only tasks
// that Dewar wrote, does not link it.
//
// It reads no file itself (File.ReadFile, File.Stat), no environment variables (File.LookupEnv),
// and supports no includes.
//
// JSON that Aurora's client has printed is first translated, on the tree, into what means the
// same here (aurora_translate.go), as is the output of cli/taskfile/aurorafile for a Python file. File.YAML
// prints the result (print.go).
//
// Some fields are expanded into others and do not exist in a Task, so that any executor can run
// them: restart, env_file, the task's env, source in a file or an artifact, path in an HTTP check,
// and a name alone in after.
package file
