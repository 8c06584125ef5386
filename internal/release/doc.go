// Package release names the version of Dewar's programs.
package release
