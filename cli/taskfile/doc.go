// Package taskfile loads the task and job files named on a command line, in any supported
// format, and implements the commands that only work on files: init, validate and schema.
package taskfile
