// Package aurora reads the files of Aurora and Thermos, which are written in Python.
//
//	x.aurora ──▶ python3 with the .py files of this package ──▶ JSON and its places ──▶ file.ParseAurora
//
// values.py has the values that such files consist of, and their templates; schema.py has
// Aurora's schema and functions; read.py runs a file as Python 2 would have (python2.py), and writes
// what it defines. The text is our own; what it does is described in Aurora's documentation.
//
// Only dewar, which a person starts, uses this package: a file can do whatever that person
// can. Its time, its memory and what it prints are limited, so that a mistake in it ends with
// a sentence.
package aurora
