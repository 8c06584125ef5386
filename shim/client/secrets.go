package client

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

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
// A file may hang, so a supervisor uses ReadSecrets instead.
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

// KnowsSecrets reports whether KnownSecrets has every value that a run has got: the shim still keeps them, or
// their files are readable and have not changed since the run was started.
func KnowsSecrets(dir task.Dir, shim int, r task.RunID, started time.Time) bool {
	spec, owner, err := ReadSpec(dir, r)
	if err != nil || owner != os.Geteuid() {
		return false
	}
	if kept, _ := ReadSecrets(dir, shim, r); len(kept) > 0 {
		return true
	}
	for _, secret := range slices.Concat(spec.Secrets, spec.SecretFiles) {
		_, path, _ := strings.Cut(secret, "=")
		var st unix.Stat_t
		if isSpecialFile(secret) || unix.Access(path, unix.R_OK) != nil || unix.Stat(path, &st) != nil {
			return false
		}
		if st.Ctim.Nano() > started.UnixNano() {
			return false
		}
	}
	return true
}

// OutdatedSecrets returns the sorted names of the files that no longer hold the value that a live run was started
// with. It ignores pipes and unreadable files. Like KnownSecrets, it rejects another user's task, with
// fs.ErrPermission.
func OutdatedSecrets(dir task.Dir, shim int, r task.RunID) ([]string, error) {
	spec, owner, err := ReadSpec(dir, r)
	if err != nil {
		return nil, err
	}
	if owner != os.Geteuid() {
		return nil, fmt.Errorf("the task was started by another user: %w", fs.ErrPermission)
	}
	original, err := ReadSecrets(dir, shim, r)
	secrets := slices.Concat(spec.Secrets, spec.SecretFiles)
	if err != nil || len(original) != len(secrets) {
		return nil, err
	}
	for _, list := range [][]string{spec.Secrets, spec.SecretFiles} {
		for i, secret := range list {
			if isSpecialFile(secret) {
				list[i] = "" // CurrentSecrets returns the original value for a file that it cannot open
			}
		}
	}
	var names []string
	for i, value := range spawn.CurrentSecrets(&spec, original) {
		if !bytes.Equal(value, original[i]) {
			_, path, _ := strings.Cut(secrets[i], "=")
			names = append(names, filepath.Base(path))
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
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
