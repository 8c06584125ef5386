package fsm

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/task"
)

// Key names a job: "role/environment/name".
type Key string

// KeyOf returns the key of a job.
func KeyOf(j *task.Job) Key { return Key(j.Role + "/" + j.Environment + "/" + j.Name) }

// Parts returns the role, the environment and the name.
func (k Key) Parts() (role, environment, name string) {
	role, rest, _ := strings.Cut(string(k), "/")
	environment, name, _ = strings.Cut(rest, "/")
	return role, environment, name
}

// Slot identifies one instance of a job. Its text form is "role/environment/name/3".
type Slot struct {
	Job      Key
	Instance int // from 0
}

func (s Slot) String() string { return string(s.Job) + "/" + strconv.Itoa(s.Instance) }

// MarshalText allows a Slot as a key of a JSON object.
func (s Slot) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText reads what MarshalText wrote.
func (s *Slot) UnmarshalText(text []byte) error {
	slash := strings.LastIndexByte(string(text), '/')
	n, err := strconv.Atoi(string(text[slash+1:]))
	if slash < 0 || err != nil || n < 0 {
		return fmt.Errorf("invalid instance %s: expected ROLE/ENVIRONMENT/NAME/N", task.Quote(string(text)))
	}
	*s = Slot{Key(text[:slash]), n}
	return nil
}
