// Package update implements "dewar update": the commands that show and control rolling updates.
// Updates are started by "dewar job run" and "dewar job update", in package job.
package update
