package health

import (
	"encoding/json"
	"maps"
)

// VolumesLabel is the key of the status update label with the identities of the directories of a task's
// storage: a JSON object by persistence ID. The scheduler returns them in the next task's assignment.
const VolumesLabel = "dewar.volumes"

// VanishedLabel is the key of the status update label of a task that was not started because a volume has
// vanished. Its value is a JSON object with the problem by persistence ID.
const VanishedLabel = "dewar.vanished"

// DecodeVolumes parses the value of VolumesLabel or VanishedLabel. It omits what is invalid, which must
// not hold up the rest of a status update.
func DecodeVolumes(value string) (identities map[string]string) {
	if len(value) > maxEncodedBytes || json.Unmarshal([]byte(value), &identities) != nil {
		return nil
	}
	maps.DeleteFunc(identities, func(_, identity string) bool { return identity == "" || len(identity) > maxTextBytes })
	return identities
}
