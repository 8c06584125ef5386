package main

import (
	"cmp"
	"errors"
	"os"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/internal/launch"
	"github.com/dewarhq/dewar/task/file"
)

// verdict is what `dewar validate --json` prints, one line for each file.
type verdict struct {
	File     string  `json:"file"`
	OK       bool    `json:"ok"`
	Tasks    int     `json:"tasks"`
	Errors   []fault `json:"errors"`
	Warnings []fault `json:"warnings"`
}

type fault struct {
	File     string `json:"file,omitempty"` // if it is not the one that was named, but one that this includes
	Line     int    `json:"line,omitempty"`
	Column   int    `json:"column,omitempty"`
	Sentence string `json:"sentence"`
}

func (a *app) validateCommand() *cobra.Command {
	var asJSON bool
	var bind []string
	c := &cobra.Command{
		Use:   "validate FILE…",
		Short: "Check task files, and print all errors",
		Args:  atLeast(1, "FILE…"),
		RunE: func(_ *cobra.Command, paths []string) error {
			bindings, err := parseBindings(bind)
			if err != nil {
				return misuse(err)
			}
			code := exitSuccess
			var named []string
			for _, path := range paths {
				v, variables := a.validate(path, bindings)
				if !v.OK {
					code = exitMisuse
				}
				if err := a.verdict(v, asJSON); err != nil {
					return err
				}
				named = append(named, variables...)
			}
			if code == exitSuccess { // else the variables may be used in a file that could not be read
				a.warn(launch.UnusedBindings(bindings, named))
			}
			return silent(code)
		},
	}
	c.Flags().StringArrayVar(&bind, "bind", nil, "`NAME=VALUE` of a template variable, as profile.size=3")
	jsonFlag(c, &asJSON)
	return c
}

// validate checks a file and returns the variables that it uses.
func (a *app) validate(path string, bindings map[string]string) (v verdict, named []string) {
	v = verdict{File: path, Errors: []fault{}, Warnings: []fault{}}
	text, err := os.ReadFile(path)
	var f *file.File
	if err == nil {
		f, err = a.parse(path, text, bindings)
	}
	var c *file.Contents
	if err == nil {
		c, err = f.Validate(bindings)
	}
	if err != nil {
		v.Errors = faults(path, err)
		return v, nil
	}
	v.OK, v.Tasks = true, len(c.Entries)
	for _, w := range c.Warnings {
		v.Warnings = append(v.Warnings, faultOf(path, w))
	}
	return v, c.Variables
}

func faultOf(path string, e file.Error) fault {
	if e.File == path {
		e.File = ""
	}
	return fault{e.File, e.Line, e.Col, e.Sentence}
}

func faults(path string, err error) []fault {
	found, ok := errors.AsType[file.Errors](err)
	if !ok {
		return []fault{{Sentence: err.Error()}}
	}
	var out []fault
	for _, e := range found {
		out = append(out, faultOf(path, e))
	}
	return out
}

// verdict prints the result for one file: errors and warnings to stderr, or to stdout
// that the file is valid.
func (a *app) verdict(v verdict, asJSON bool) error {
	if asJSON {
		return a.json(v)
	}
	for _, f := range v.Errors {
		a.fault(v.File, "", f)
	}
	for _, f := range v.Warnings {
		a.fault(v.File, "warning: ", f)
	}
	if !v.OK {
		return nil
	}
	if v.Tasks == 1 {
		return a.print("%s: ok\n", v.File)
	}
	return a.print("%s: ok, %d tasks\n", v.File, v.Tasks)
}

func (a *app) fault(path, kind string, f fault) {
	if f.Line == 0 {
		a.note("%s: %s%s", path, kind, f.Sentence)
		return
	}
	a.note("%s:%d:%d: %s%s", cmp.Or(f.File, path), f.Line, f.Column, kind, f.Sentence)
}
