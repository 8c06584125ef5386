// Package libexec determines where Dewar's binaries look for each other. A package installs
// them in PREFIX/bin and PREFIX/libexec/dewar, and works from any prefix.
package libexec
