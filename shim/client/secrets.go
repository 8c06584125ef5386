package client

import (
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/shim/spawn"
	"github.com/dewarhq/dewar/task"
)

// maxSecretsSize is far more than the 64 KB of secrets that a run can have, with their lengths.
const maxSecretsSize = 1 << 20

// ReadSecrets returns the values of the secrets that a run was started with, ordered as by
// spawn.CurrentSecrets, until its exit is acknowledged. It reads them from the memory of the shim with the given pid, which
// requires the shim's user or root. The result is nil if the shim has not kept any, as is the
// case with older shims.
func ReadSecrets(dir task.Dir, shim int, r task.RunID) ([][]byte, error) {
	status, err := ReadStatus(dir, r)
	if err != nil || status.SecretsFd == 0 {
		return nil, err
	}
	data, err := readMemfd(fmt.Sprintf("/proc/%d/fd/%d", shim, status.SecretsFd), r.Dir())
	if err != nil {
		return nil, fmt.Errorf("read the secrets of %s: %w", r, err)
	}
	var values [][]byte
	for len(data) >= 4 {
		end := min(4+int64(binary.BigEndian.Uint32(data)), int64(len(data)))
		values = append(values, data[4:end])
		data = data[end:]
	}
	return values, nil
}

// KnownSecrets returns the values that a run may have got for its secrets, so that they can be masked: those
// that the shim with the given pid still keeps, and those in the files now. It omits what it cannot read.
//
// It returns nothing for another user's task. That user could name any file as a secret, and have guesses at
// its content confirmed.
func KnownSecrets(dir task.Dir, shim int, r task.RunID) [][]byte {
	spec, owner, err := ReadSpec(dir, r)
	if err != nil || owner != os.Geteuid() || len(spec.Secrets)+len(spec.SecretFiles) == 0 {
		return nil
	}
	kept, _ := ReadSecrets(dir, shim, r) // the shim drops them once the run's exit is recorded
	spec.Secrets = slices.DeleteFunc(spec.Secrets, isSpecialFile)
	spec.SecretFiles = slices.DeleteFunc(spec.SecretFiles, isSpecialFile)
	return append(kept, spawn.CurrentSecrets(&spec, nil)...)
}

// isSpecialFile reports whether the path in a NAME=path is not a regular file. Reading a pipe would take
// its value from the next run.
func isSpecialFile(secret string) bool {
	_, path, _ := strings.Cut(secret, "=")
	info, err := os.Stat(path)
	return err == nil && !info.Mode().IsRegular()
}

// readMemfd reads another process's descriptor, provided that it is the memfd with the given
// name. It checks that only after opening, because the number may have been reused.
func readMemfd(path, name string) ([]byte, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK|syscall.O_NOCTTY, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	target, err := os.Readlink(protocol.OpenFiles + strconv.Itoa(int(f.Fd())))
	if err != nil {
		return nil, err
	}
	if target != "/memfd:"+name+" (deleted)" {
		return nil, os.ErrNotExist
	}
	return io.ReadAll(io.LimitReader(f, maxSecretsSize))
}
