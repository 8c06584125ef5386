package protocol

import "errors"

// State is the state of a run.
type State string

const (
	Forked  State = "forked"  // its process exists, but has not executed the command yet
	Running State = "running" // its command was executed
	Ended   State = "ended"   // it has an exit status, a signal, or an error
)

// MaxTail is the maximum number of trailing stderr bytes in a final status.
const MaxTail = 4096

// Status is the content of the status file that the shim writes in a run's directory. Times are
// in nanoseconds.
type Status struct {
	State State

	Pid   int    // of the main process, which is a session leader
	Start uint64 // its start time as in /proc/<pid>/stat, in clock ticks since boot; together with Boot it makes Pid unique
	Boot  string // the host's boot ID

	Shim      int    // pid of the shim that started it
	ShimStart uint64 // start time of that shim
	SecretsFd int    // that shim's descriptor for the run's secrets, while the run is live; 0: there is none

	StartedWall int64 // when the command was executed; 0 before that
	StartedBoot int64
	Ready       bool  // READY=1 was received on $NOTIFY_SOCKET
	Extended    int64 // boot time deadline requested with EXTEND_TIMEOUT_USEC, or 0
	Signals     []int // signals that the supervisor requested, in order, recorded before delivery

	// These are 0 unless a stop was requested.
	StopUntil      int64  // boot time by which all its processes must exit
	StopTick       uint64 // clock tick at which the stop began; processes that start from then on get no signal
	StopSignalTick uint64 // clock tick at which all its processes got the signal; 0 if only its main process did

	// Exactly one of Exit, Signal and Error describes the outcome of an Ended run. Exit and
	// Signal are -1 when they do not apply.
	Exit   int
	Signal int
	Error  string // why it could not be started
	Core   bool   // the signal caused a core dump

	EndedWall int64
	EndedBoot int64
	UTime     int64  // user time of the run and of the children that it has waited for
	STime     int64  // like UTime, for system time
	MaxRSS    int64  // in bytes; at least the shim's RSS at the fork
	Tail      string // the end of stderr, unless the run exited with status 0
	Orphans   int    // number of live descendants in other sessions

	// Until the run has ended, these are lower bounds. Older shims record only Dropped, and only at the end.
	Dropped        int64 // bytes that could not be written, to a log file or to the console
	ConsoleDropped int64 // the part of Dropped that was for the console
	StdoutBytes    int64 // bytes written to the log stdout, including those that were removed since
	StderrBytes    int64

	Lingered bool // after exit status 0, the rest of its session stayed for the whole grace period
	Times    bool // logs written at more than one time have a timestamp index (see TimesRecordSize)
}

// LogDropped returns the number of bytes that could not be written to the log files.
func (s *Status) LogDropped() int64 { return s.Dropped - s.ConsoleDropped }

// Append appends the encoded status to b.
func (s *Status) Append(b []byte) []byte {
	f := fieldCodec{b: AppendInt(b, "version", Version)}
	s.visitFields(&f)
	return AppendInt(f.b, "end", 1)
}

// visitFields encodes or decodes all fields.
func (s *Status) visitFields(f *fieldCodec) {
	f.text("state", (*string)(&s.State))
	numberField(f, "pid", &s.Pid)
	numberField(f, "start", &s.Start)
	f.text("boot", &s.Boot)
	numberField(f, "shim", &s.Shim)
	numberField(f, "shim_start", &s.ShimStart)
	numberField(f, "started_wall", &s.StartedWall)
	numberField(f, "started_boot", &s.StartedBoot)
	f.flag("ready", &s.Ready)
	f.flag("times", &s.Times)
	if f.decoding || s.Extended != 0 {
		numberField(f, "extended", &s.Extended)
	}
	if f.decoding || s.SecretsFd != 0 {
		numberField(f, "secrets_fd", &s.SecretsFd)
	}
	f.list("signals", &s.Signals)
	if f.decoding || s.StopUntil != 0 {
		numberField(f, "stop_until", &s.StopUntil)
		numberField(f, "stop_tick", &s.StopTick)
		numberField(f, "stop_heard", &s.StopSignalTick)
	}
	numberField(f, "dropped", &s.Dropped)
	numberField(f, "console_dropped", &s.ConsoleDropped)
	if f.decoding || s.State == Ended {
		s.visitFinalFields(f)
	}
}

func (s *Status) visitFinalFields(f *fieldCodec) {
	if f.decoding || s.Error != "" {
		f.text("error", &s.Error)
	}
	if f.decoding || s.Error == "" && s.Signal >= 0 {
		numberField(f, "signal", &s.Signal)
		f.flag("core", &s.Core)
	}
	if f.decoding || s.Error == "" && s.Signal < 0 {
		numberField(f, "exit", &s.Exit)
	}
	numberField(f, "ended_wall", &s.EndedWall)
	numberField(f, "ended_boot", &s.EndedBoot)
	numberField(f, "utime_ns", &s.UTime)
	numberField(f, "stime_ns", &s.STime)
	numberField(f, "maxrss", &s.MaxRSS)
	numberField(f, "left", &s.Orphans)
	numberField(f, "stdout_bytes", &s.StdoutBytes)
	numberField(f, "stderr_bytes", &s.StderrBytes)
	if f.decoding || s.Lingered {
		f.flag("lingered", &s.Lingered)
	}
	if f.decoding || s.Tail != "" {
		f.text("tail", &s.Tail)
	}
}

// DecodeStatus parses and validates the content of a status file.
func DecodeStatus(b []byte) (Status, error) {
	s := Status{Exit: -1, Signal: -1}
	var e envelope
	f := fieldCodec{decoding: true}
	err := EachField(b, func(key, value []byte) error {
		if done, err := e.consume(key, value); done || err != nil {
			return err
		}
		f.key, f.value = key, value
		s.visitFields(&f)
		return f.err
	})
	if err == nil {
		err = e.check()
	}
	if err == nil {
		err = s.check()
	}
	if err != nil {
		return Status{}, err
	}
	return s, nil
}

// check returns an error if a required field is missing.
func (s *Status) check() error {
	switch s.State {
	case Forked, Running:
		if s.Pid <= 0 || s.Boot == "" {
			return errors.New("state " + string(s.State) + " requires pid and boot")
		}
	case Ended:
		if s.Exit < 0 && s.Signal < 0 && s.Error == "" {
			return errors.New("state ended requires exit, signal or error")
		}
	default:
		return errors.New("missing or unknown state")
	}
	return nil
}
