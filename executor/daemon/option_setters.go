package daemon

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/dewarhq/dewar/task"
)

func stringOption(field func(*settings) *string) func(*settings, string) error {
	return func(s *settings, v string) error { *field(s) = v; return nil }
}

func boolOption(field func(*settings) *bool) func(*settings, string) error {
	return func(s *settings, v string) error {
		enabled, err := strconv.ParseBool(v)
		if err != nil {
			return errors.New("expected true or false")
		}
		*field(s) = enabled
		return nil
	}
}

func intOption(field func(*settings) *int) func(*settings, string) error {
	return func(s *settings, v string) error {
		n, err := strconv.Atoi(v)
		if err != nil || n < 0 {
			return errors.New("expected a non-negative integer")
		}
		*field(s) = n
		return nil
	}
}

func durationOption(field func(*settings) *task.Duration) func(*settings, string) error {
	return func(s *settings, v string) error {
		d, err := task.ParseDuration(v)
		if err != nil || d <= 0 {
			return errors.New("expected a positive duration (example: 90s)")
		}
		*field(s) = d
		return nil
	}
}

func oneOf[T ~string](field *T, v string, allowed ...T) error {
	if !slices.Contains(allowed, T(v)) {
		return fmt.Errorf("expected one of %v", allowed)
	}
	*field = T(v)
	return nil
}
