// Package since derives the format version that a value requires from its declaration.
//
// A struct field that was added in format N has the tag since:"N", and is omitted from JSON while
// it is unset. The scheduler's log, task.json and assignments all derive their versions this way,
// so that a reader never silently ignores a setting that it does not know.
//
// The package imports only the standard library.
package since
