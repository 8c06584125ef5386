// Package yamltext parses the YAML of task, job and settings files with go.yaml.in/yaml.
//
// The library alone decides what is valid and what it means. This package adds the remedy to its
// syntax errors.
package yamltext
