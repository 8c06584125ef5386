// Package config reads settings that were not specified as flags from the environment
// (DEWAR_LISTEN for --listen) and from a file in /etc/dewar. The precedence is:
//
//	flag > environment > file > default
//
// The file format is a small subset of YAML: each name has one value or a list of values.
//
//	# a comment
//	listen: 127.0.0.1:1338
//	role: [web, "*"]
//	executor-option:
//	  - --stop-timeout=30s
//
// Input that YAML would interpret differently, or not as a string, is an error. The exception
// is the indentation of list items, which is ignored: YAML would reject a misaligned item or
// append it to the previous one, but existing files may have such items. That is why the package
// uses no YAML library.
//
// Errors include the position and, where possible, a suggestion.
package config
