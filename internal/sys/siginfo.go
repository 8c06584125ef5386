package sys

// Values of Siginfo.Code.
const (
	CLDExited  = 1 // the child exited with a status
	CLDDumped  = 3 // a signal killed the child and caused a core dump
	CLDStopped = 5 // a signal stopped the child
)

// Siginfo is unix.Siginfo with the fields that waitid fills in, on 64-bit architectures.
type Siginfo struct {
	Signo, Errno, Code, _ int32
	Pid, UID              int32
	Status                int32
	_                     [100]byte
}
