package v1

import "time"

// The values of Volume.State.
const (
	VolumeCreating = "creating" // Mesos has not created it yet
	VolumeAttached = "attached" // it belongs to an instance that should run
	VolumeUnused   = "unused"   // no instance uses it; it keeps its data
	VolumeDeleting = "deleting" // it was removed, and Mesos has not destroyed it yet
)

// Volume is a Mesos persistent volume that holds one storage entry of one instance.
type Volume struct {
	ID       string    `json:"id"`  // the persistence ID, which is also the name of its directory on the host
	Job      string    `json:"job"` // the job need not exist any more
	Instance int       `json:"instance"`
	Name     string    `json:"name"` // of the storage entry
	Size     int64     `json:"size"` // in bytes
	Host     string    `json:"host"`
	Agent    string    `json:"agent"`
	Role     string    `json:"role"`           // the Mesos role for which it is reserved
	State    string    `json:"state"`          // creating, attached, unused or deleting
	Task     string    `json:"task,omitempty"` // ID of the active task that has the volume
	Created  time.Time `json:"created"`        // when it was created or adopted

	// These are set only on request, if the scheduler has access to the observers.
	Used  *int64 `json:"used,omitempty"`  // in bytes; for a volume with many files, it may be minutes old
	Free  *int64 `json:"free,omitempty"`  // bytes until it reaches its size or its file system is full
	Error string `json:"error,omitempty"` // why it was not measured

	Adopted bool `json:"adopted,omitempty"` // it was found on its host, so its data is older than created
}

// Volumes is a list of volumes, sorted by job, instance and name.
type Volumes struct {
	Volumes  []Volume `json:"volumes"`
	Restored bool     `json:"restored,omitempty"` // a backup was restored, so the list may be incomplete and new volumes require a confirmation
}

// VolumeConfirmation allows new, empty volumes after a backup was restored.
type VolumeConfirmation struct {
	Job       string `json:"job,omitempty"`       // job key; required unless All is set
	Instances []int  `json:"instances,omitempty"` // default: all instances of the job
	All       bool   `json:"all,omitempty"`       // for all present and future jobs; requires the admin role
}
