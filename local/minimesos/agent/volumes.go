package agent

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/local/minimesos/link"
	"github.com/dewarhq/dewar/sandbox/mounts"
	"github.com/dewarhq/dewar/sandbox/userns"
)

// reservationsFile is the name of the reservations in the metaStore. They are stored apart from
// the agent's ID, because they outlive it.
const reservationsFile = "resources.json"

// reservations are an agent's reserved resources, including its persistent volumes.
type reservations struct {
	Reserved   []mesos.Resource
	Operations []link.Operation // applied, but not acknowledged by their frameworks
}

// saveReservations is the action that stores the reservations, creates the directories of their
// volumes, and deletes the directories of destroyed volumes.
type saveReservations struct {
	reservations
	destroyed []mesos.Resource
}

func (saveReservations) action() {}

func (m *machine) handleCheckpoint(msg link.Checkpoint) {
	m.reservations.Reserved = msg.Reserved
	if msg.Operation == nil {
		m.emit(saveReservations{m.reservations, msg.Destroyed})
		return
	}
	op := *msg.Operation
	op.UUID = m.random()
	m.reservations.Operations = append(slices.Clip(m.reservations.Operations), op)
	m.emit(saveReservations{m.reservations, msg.Destroyed})
	m.emit(sendToMaster{link.OperationFinished{Operation: op}})
	if m.operationRetry.at.IsZero() {
		m.operationRetry.start(m.now, m.config.RetryMin)
	}
}

func (m *machine) acknowledgeOperation(msg link.AcknowledgeOperation) {
	m.reservations.Operations = slices.DeleteFunc(slices.Clone(m.reservations.Operations), func(op link.Operation) bool { return bytes.Equal(op.UUID, msg.UUID) })
	m.emit(saveReservations{reservations: m.reservations})
	if len(m.reservations.Operations) == 0 {
		m.operationRetry = backoff{}
	}
}

// resendOperations reports all unacknowledged operations again.
func (m *machine) resendOperations() {
	for _, op := range m.reservations.Operations {
		m.emit(sendToMaster{link.OperationFinished{Operation: op}})
		m.operationRetry.start(m.now, m.config.RetryMin)
	}
}

func (m *metaStore) loadReservations() (r reservations, err error) {
	data, err := os.ReadFile(filepath.Join(m.dir, reservationsFile))
	if errors.Is(err, os.ErrNotExist) {
		return r, nil
	}
	if err == nil {
		err = json.Unmarshal(data, &r)
	}
	if err != nil {
		return r, fmt.Errorf("recover the agent's reservations: %w", err)
	}
	return r, nil
}

// saveReservations does not store reservations that the next action replaces, because each action
// has all of them.
func (a *Agent) saveReservations(act saveReservations, later []action) error {
	for _, r := range act.destroyed {
		err := userns.RemoveAll(a.volumeDir(r))
		if mounts.IsMounted(err) { // an error would stop the agent and its other tasks
			a.config.Warn("cannot remove the data of a deleted volume: %v", err)
		} else if err != nil {
			return err
		}
	}
	if len(later) > 0 {
		if _, replaced := later[0].(saveReservations); replaced {
			return nil
		}
	}
	for _, r := range act.Reserved {
		if r.Disk.GetPersistence() == nil {
			continue
		}
		if err := os.MkdirAll(a.volumeDir(r), 0o755); err != nil {
			return err
		}
	}
	return a.meta.replace(reservationsFile, act.reservations)
}

// volumeDir returns the directory of a persistent volume. Like Mesos, it writes the slashes of
// a hierarchical role as spaces.
func (a *Agent) volumeDir(r mesos.Resource) string {
	role := r.GetRole()
	if n := len(r.Reservations); n > 0 {
		role = r.Reservations[n-1].GetRole()
	}
	return filepath.Join(a.config.WorkDir, "volumes", "roles", strings.ReplaceAll(role, "/", " "), r.Disk.Persistence.ID)
}

// linkVolumes links the volumes of a run into its directory, like the filesystem/posix isolator:
// it skips container paths with a slash, and gives each volume the owner of the directory.
func (a *Agent) linkVolumes(r *run, dir string, owner *syscall.Credential) error {
	for _, resource := range r.resources() {
		name := resource.Disk.GetVolume().GetContainerPath()
		if resource.Disk.GetPersistence() == nil || strings.Contains(name, "/") {
			continue
		}
		volume, err := filepath.Abs(a.volumeDir(resource))
		if err != nil {
			return err
		}
		uid, gid := os.Geteuid(), os.Getegid()
		if owner != nil {
			uid, gid = int(owner.Uid), int(owner.Gid)
		}
		// An agent that is not root cannot reclaim a volume from a task's user namespace.
		if err := os.Chown(volume, uid, gid); err != nil && !errors.Is(err, os.ErrPermission) {
			return err
		}
		if err := os.Symlink(volume, filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	return nil
}
