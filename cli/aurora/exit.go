package aurora

import (
	"errors"
	"net/http"

	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/scheduler/client"
)

// Exit statuses of Aurora's client, as listed in its source.
const (
	exitOK               = 0
	exitInvalidConfig    = 3
	exitCommandFailure   = 4
	exitInvalidCommand   = 5
	exitInvalidParameter = 6
	exitNetworkError     = 7
	exitAPIError         = 10
	exitUnknownError     = 20
	exitAuthError        = 30
)

// thermosExitFailure is the exit status of thermos for every error.
const thermosExitFailure = 1

// errUpdateIncomplete is wrapped by the error for an update that ended without rolling forward or
// back.
var errUpdateIncomplete = errors.New("instances were left as they are")

// exitStatus returns the exit status that Aurora's client has for err.
func (p *program) exitStatus(err error) int {
	_, isFileError := errors.AsType[*jobutil.FileError](err)
	exit, _ := errors.AsType[*cmdio.ExitError](err)
	httpStatus := client.StatusCode(err)
	switch {
	case err == nil:
		return exitOK
	case exit != nil && exit.Err == nil:
		return exit.Code // of ssh or scp
	case isFileError, errors.Is(err, errUnknownCluster):
		return exitInvalidConfig
	case errors.Is(err, errUnknownCommand):
		return exitInvalidCommand
	case httpStatus == http.StatusUnauthorized, httpStatus == http.StatusForbidden:
		return exitAuthError
	case httpStatus != 0:
		return p.rejectedStatus
	case errors.Is(err, errUpdateIncomplete):
		return exitUnknownError
	case errors.Is(err, errNoLeader), cmdio.ExitCode(err) == cmdio.ExitSystem:
		return exitNetworkError
	case cmdio.ExitCode(err) == cmdio.ExitUsage:
		return exitInvalidParameter
	}
	return exitCommandFailure
}
