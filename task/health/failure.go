package health

// Failure describes a failed run of a process.
type Failure struct {
	Process string `json:"process"`

	// Exit completes a sentence that starts with the process name, for example
	// "exited with status 1".
	Exit string `json:"exit"`

	// Output is the last line of stderr or stdout, or both with labels. It is untrusted text.
	Output string `json:"output,omitempty"`

	// StoppedBy is set if the supervisor has stopped the run as failed, and StopReason then has the
	// details. The exit status is only a consequence, and may even be 0. Read them with Stop.
	StoppedBy  StopRule `json:"stopped_by,omitempty" since:"12"`
	StopReason string   `json:"stop_reason,omitempty" since:"12"`
}

// StopRule is the rule by which a supervisor stops a run as failed. The values are stored.
type StopRule string

const (
	StoppedByCheck        StopRule = "check"
	StoppedByReadyTimeout StopRule = "ready_timeout"
	StoppedByMaxRuntime   StopRule = "max_runtime"
)

// Describe returns a short phrase that quotes no output, or "" for an unknown rule.
func (r StopRule) Describe() string {
	switch r {
	case StoppedByCheck:
		return "stopped by a failing check"
	case StoppedByReadyTimeout:
		return "stopped at ready_timeout"
	case StoppedByMaxRuntime:
		return "stopped at max_runtime"
	}
	return ""
}

// Stop returns the rule that has stopped the run, and its details. Both are empty if the run has failed
// by itself.
func (f Failure) Stop() (rule StopRule, reason string) {
	if f.StoppedBy == "" {
		return convertExit(f.Exit)
	}
	return f.StoppedBy, f.StopReason
}

// Describe returns the failure as a printable sentence, without its output.
func (f Failure) Describe() string {
	switch rule, reason := f.Stop(); rule {
	case StoppedByCheck:
		return PlainText(reason) // it begins with the check
	case StoppedByReadyTimeout:
		return PlainText(f.Process + " was " + reason)
	case StoppedByMaxRuntime:
		return PlainText(f.Process + " " + reason)
	}
	return PlainText(f.Process + " " + f.Exit)
}

// DescribeWithOutput returns the failure in one line, followed by its quoted output.
func (f Failure) DescribeWithOutput() string {
	if output := f.QuoteOutput(); output != "" {
		return f.Describe() + ": " + output
	}
	return f.Describe()
}

// WithOutput appends a quotation of output, which may be empty, to the sentence about a failure.
func WithOutput(sentence, output string) string {
	if output == "" {
		return sentence
	}
	return sentence + OutputLabel + output
}
