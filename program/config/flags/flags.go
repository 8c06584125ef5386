// Package flags uses package config to set the flags of a command.
package flags

import (
	"errors"
	"io/fs"

	"github.com/spf13/pflag"

	"github.com/dewarhq/dewar/program/config"
)

// AddFile adds the --config flag, which names the file that Fill reads. The file at defaultPath
// need not exist.
func AddFile(f *pflag.FlagSet, defaultPath string) {
	f.String("config", defaultPath, "settings `FILE`; its keys are the flag names without --")
}

// Fill sets the flags that were not specified from the environment or, failing that, from the
// --config file. The warnings are not fatal.
func Fill(f *pflag.FlagSet, environ []string) (warnings []string, err error) {
	options := settingOptions(f)
	envErr := config.FromEnvironment(options, environ)
	configFlag := f.Lookup("config")
	file, loadErr := config.Load(configFlag.Value.String())
	if errors.Is(loadErr, fs.ErrNotExist) && !configFlag.Changed {
		loadErr = nil
	}
	return config.CheckSpelling(options, environ), errors.Join(envErr, loadErr, config.FromFile(options, file))
}

// IsSetting reports whether a flag can also be set in the environment and in a file.
func IsSetting(o *pflag.Flag) bool {
	return o.Name != "config" && o.Name != "help" && o.Name != "version"
}

func settingOptions(f *pflag.FlagSet) (options []config.Option) {
	f.VisitAll(func(o *pflag.Flag) {
		if !IsSetting(o) {
			return
		}
		_, repeated := o.Value.(pflag.SliceValue)
		options = append(options, config.Option{
			Name: o.Name, Repeated: repeated, Given: o.Changed,
			Set: func(v string) error { return ValueError(o, f.Set(o.Name, v)) },
		})
	})
	return options
}

// ValueError returns the reason why a flag rejected a value, or nil if err is nil.
func ValueError(o *pflag.Flag, err error) error {
	invalid, ok := errors.AsType[*pflag.InvalidValueError](err)
	switch {
	case !ok:
		return err
	case o.Value.Type() == "int":
		return errors.New("expected an integer")
	case o.Value.Type() == "bool":
		return errors.New("expected true or false")
	}
	return invalid.Unwrap()
}
