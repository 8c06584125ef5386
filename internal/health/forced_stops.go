package health

import "strings"

// forcedStopLabel precedes each forced stop in the message of a terminal status, which schedulers of
// all versions store. It is part of the protocol, and must not be reworded.
const forcedStopLabel = "; forced stop: "

// AppendForcedStop adds the description of a stop that ended with SIGKILL to the otherwise complete
// message of a terminal status.
func AppendForcedStop(message, stop string) string { return message + forcedStopLabel + stop }

// ForcedStops returns the descriptions that AppendForcedStop has added to a message.
func ForcedStops(message string) []string { return strings.Split(message, forcedStopLabel)[1:] }
