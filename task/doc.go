// Package task defines the types that all other packages use: Task, Process, Edge,
// Check, Resources, Launch, and everything that can be computed from them without
// running anything.
//
// The package is public: a change to its exported names requires an upgrade step in the changelog.
//
// Its input is a task as Go values or as JSON that Dewar wrote (task.json). Its output
// is the same values with every default filled in, the problems found in them
// (Problem, each with a Path), their graph (Edges), how late their checks detect a
// hang (Check.Detection), their templates expanded (Expand), their differences (Diff),
// and names for them (NewID).
//
// It does not read the YAML or JSON files that people write. The sub-package file
// does, which keeps the YAML library and the positions in a file out of the
// supervisor. The package is pure and builds on any system: it uses no clock,
// randomness, user database or system call.
//
//	            file.Parse            File.Check, File.Bind
//	bytes ────────────────▶ tree ────────────────────────▶ Task, Problems
//	                                 templates, defaults        │
//	                                                            ▼
//	supervisor ◀─────────── task.json ◀──────────────────── Launch
//	              ReadLaunch              Launch.Encode
package task
