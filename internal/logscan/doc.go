// Package logscan finds the lines of a program's output that explain why it failed.
package logscan
