// Package config reads settings that were not specified as flags from the environment
// (DEWAR_LISTEN for --listen) and from a file in /etc/dewar. The precedence is:
//
//	flag > environment > file > default
//
// The file is a YAML map in which each name has one value or a list of values.
//
//	# a comment
//	listen: 127.0.0.1:1338
//	role: [web, "*"]
//	executor-option:
//	  - --stop-timeout=30s
//
// Values are text as written. Maps, aliases and tags are errors.
//
// Errors include the position and, where possible, a suggestion.
package config
