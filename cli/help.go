package cli

import "github.com/spf13/cobra"

const exitCodesHelp = `Exit statuses of dewar:

    0    Success. For run and wait, the task finished as SUCCESS or became ready.
    1    The task FAILED, or the operation did not succeed, such as an upgrade, an
         update or a check by doctor.
    3    The task was KILLED.
    4    The task was LOST.
    5    Conflict: the task is in use, belongs to another user or has already finished,
         or the request conflicts with the current state of a job.
    6    "dewar job run" only: healthy canaries are waiting to be promoted.
    100  Invalid input, such as a bad flag or file or an unknown task. Do not retry.
    111  System failure. A retry may succeed.

"dewar exec" and "dewar task" exit with the status of the command that they run.`

const environmentHelp = `Environment variables that dewar reads. Flags take precedence.

    DEWAR_ROOT        directory containing this host's tasks
    DEWAR_MESOS_ROOT  work directory of this host's Mesos agent
    DEWAR_IMAGES      directory containing container images
    DEWAR_REGISTRIES  registry settings file (default: /etc/dewar/registries.yaml)
    DEWAR_LIBEXEC     directory containing dewar-shim, dewar-executor and the other binaries
    DEWAR_OBSERVER    address of dewar-observer, for "dewar open"
    DEWAR_PYTHON      Python interpreter for Aurora files (default: python3)

    DEWAR_SCHEDULER   scheduler URL, or a comma-separated list of node URLs
    DEWAR_TOKEN       API token for the scheduler
    DEWAR_TOKEN_FILE  file containing the API token
    DEWAR_CA_FILE     CA certificates for verifying the scheduler

    NO_COLOR          disables colored output`

// helpTopics returns the pages of "dewar help" that are not commands.
func helpTopics() []*cobra.Command {
	return []*cobra.Command{
		{Use: "exit-codes", Short: "Exit statuses", Long: exitCodesHelp},
		{Use: "environment", Short: "Environment variables", Long: environmentHelp},
	}
}
