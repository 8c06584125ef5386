package cmdio

import (
	"errors"
	"time"

	"github.com/dewarhq/dewar/task"
)

var errNegative = errors.New("must not be negative")

// Duration is a flag value for a duration in task file syntax ("90", "1h30m", "14d").
type Duration time.Duration

// Type implements pflag.Value.
func (d *Duration) Type() string { return "DURATION" }

// String returns "" for zero, so that help shows no default.
func (d *Duration) String() string {
	if *d == 0 {
		return ""
	}
	return task.Duration(*d).String()
}

// Set implements pflag.Value.
func (d *Duration) Set(s string) error {
	parsed, err := task.ParseDuration(s)
	if err != nil {
		return err
	}
	if parsed < 0 {
		return errNegative
	}
	*d = Duration(parsed)
	return nil
}

// Size is a flag value for a size in task file syntax ("128MB").
type Size task.Size

// Type implements pflag.Value.
func (s *Size) Type() string { return "SIZE" }

// String returns "" for zero, so that help shows no default.
func (s *Size) String() string {
	if *s == 0 {
		return ""
	}
	return task.Size(*s).String()
}

// Set implements pflag.Value.
func (z *Size) Set(s string) error {
	parsed, err := task.ParseSize(s)
	if err != nil {
		return err
	}
	if parsed < 0 {
		return errNegative
	}
	*z = Size(parsed)
	return nil
}
