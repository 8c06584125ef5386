// Package aurorafile reads Aurora and Thermos configuration files, which are written in Python.
//
//	x.aurora ──▶ python3 with the .py files of this package ──▶ JSON and source positions ──▶ file.ParseAurora
//
// Such files are programs, and a parser for a subset of Python would reject real ones. The client
// therefore requires Python.
//
// values.py implements the values that such files consist of, and their templates; schema.py
// implements Aurora's schema and functions; read.py runs a file with Python 2 semantics
// (python2.py) and writes what it defines. The code is original and follows the behavior in
// Aurora's documentation.
//
// Python 2 semantics cover integer division, round, float formatting, codecs such as base64, renamed
// modules such as urllib2 and ConfigParser, imp.load_source, map, xrange, iteritems, unicode, and
// strings that are passed to and from subprocess, hashlib and base64. They also apply to modules in
// directories that the file adds to sys.path. Other uses of bytes as strings, and syntax that Python 3
// cannot parse, are errors that name their line. What a file prints goes to stderr.
//
// Only the dewar command uses this package, because a file runs with all privileges of the
// invoking user. Its time, memory and output are limited, so that a mistake in it produces an
// error message.
//
// The files are evaluated by Python because they are programs: a parser for a subset of the language
// would reject real ones. The client therefore requires Python.
package aurorafile
