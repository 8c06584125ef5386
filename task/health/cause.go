package health

import "slices"

// Cause classifies what keeps a task from being ready. It is a byte, so that it does not enlarge a
// Summary, and a name in JSON. A new value requires a new format of the scheduler's log.
type Cause uint8

const (
	NoCause          Cause = iota
	CauseOther             // such as a pause or a full disk
	CauseStarting          // the supervisor has not started yet
	CauseLastFailure       // the process of LastFailure is not up
	CauseCheck             // a check is failing or has not passed yet
	CauseUnkillable        // a process survives SIGKILL
)

var causeNames = []string{"", "other", "starting", "last_failure", "check", "unkillable"}

// MarshalText returns the name of c.
func (c Cause) MarshalText() ([]byte, error) { return []byte(causeNames[c]), nil }

// UnmarshalText parses a name. One that only a newer executor knows becomes CauseOther.
func (c *Cause) UnmarshalText(name []byte) error {
	*c = CauseOther
	if i := slices.Index(causeNames, string(name)); i >= 0 {
		*c = Cause(i)
	}
	return nil
}
