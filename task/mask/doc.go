// Package mask removes the values of a process's secrets from its output, before that is quoted.
//
// It replaces exact occurrences, also if they span lines, have JSON's escapes or are interrupted by a
// terminal's escape sequences. It does not recognize other encodings, or parts of a value. So text must be
// masked before it is cut or decoded. The package performs no I/O.
//
// A secret that is an ordinary word is masked wherever that word appears.
package mask
