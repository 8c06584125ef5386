// Package sorting sorts slices of structs without growing the program.
package sorting
