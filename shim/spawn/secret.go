package spawn

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/sys"
	"github.com/dewarhq/dewar/shim/protocol"
)

// SecretEnv returns the variables that the shim adds to s.Env for secrets, so that another
// command can receive the same ones. files holds the descriptors of the in-memory secret files,
// which the command must inherit as consecutive descriptors starting at first. The caller must
// close them.
func SecretEnv(s *protocol.Spec, first int) (env []string, files []int, err error) {
	plan := Plan{spec: protocol.Spec{Secrets: s.Secrets, SecretFiles: s.SecretFiles, UID: s.UID, GID: s.GID}}
	defer plan.Release()
	err = plan.readSecrets(func(variable []byte) { env = append(env, string(sys.CString(variable))) })
	if err != nil {
		return nil, nil, err
	}
	for i := range plan.secretFds {
		variable := &env[len(s.Secrets)+i]
		name, _, _ := strings.Cut(*variable, "=")
		*variable = name + "=" + protocol.OpenFiles + strconv.Itoa(first+i)
	}
	files, plan.secretFds = plan.secretFds, nil
	return env, files, nil
}

// readSecrets calls fn with the NUL-terminated variable of each secret. The variables are valid
// until Release.
func (p *Plan) readSecrets(fn func(variable []byte)) error {
	if len(p.spec.Secrets)+len(p.spec.SecretFiles) == 0 {
		return nil
	}
	if err := p.secretArena.reset(0); err != nil {
		return err
	}
	for i, all := range [...][]string{p.spec.Secrets, p.spec.SecretFiles} {
		for _, secret := range all {
			name, path, _ := strings.Cut(secret, "=")
			variable, err := p.readSecret(name, path, i == 1)
			if err != nil {
				return sys.NewPathError("read the secret", strings.Clone(path), err)
			}
			fn(variable)
		}
	}
	return nil
}

// readSecret returns the NAME=value variable for one secret. The value is the secret itself or,
// if inMemory is true, the path of an in-memory copy.
func (p *Plan) readSecret(name, path string, inMemory bool) ([]byte, error) {
	z := p.secretArena.join(path)
	begin := p.secretArena.used
	if z == nil || p.secretArena.join(name, "=") == nil {
		return nil, errLargeSecrets
	}
	free := p.secretArena.buf[p.secretArena.used-1:] // starting at the NUL after the name
	var n int
	var err error
	if i := len(p.secretValues); i < len(p.givenSecrets) && p.givenSecrets[i] != nil {
		n = copy(free, p.givenSecrets[i])
	} else {
		n, err = readSecretFile(z, free, inMemory)
	}
	if err == nil && n == len(free) {
		err = errLargeSecrets
	}
	if err != nil {
		clear(free)
		return nil, err
	}
	p.secretArena.used += n
	p.secretValues = append(p.secretValues, free[:n])
	free[n] = 0
	switch {
	case inMemory:
		file, err := p.createSecretFile(free[:n])
		if err != nil {
			return nil, err
		}
		variable := p.secretArena.join(name, "=", protocol.OpenFiles, strconv.Itoa(file))
		if variable == nil {
			return nil, errLargeSecrets
		}
		return variable, nil
	case bytes.IndexByte(free[:n], 0) >= 0:
		return nil, errors.New("the value contains a NUL byte, which an environment variable cannot hold")
	}
	return p.secretArena.buf[begin:p.secretArena.used], nil
}

// readSecretFile reads the secret at a NUL-terminated path into buf and returns its length.
// Unless verbatim is true, a trailing newline is not part of it.
func readSecretFile(path, buf []byte, verbatim bool) (int, error) {
	fd, err := sys.OpenatZ(unix.AT_FDCWD, path, syscall.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return 0, err
	}
	defer sys.Close(fd)
	n, err := sys.ReadFull(fd, buf)
	switch {
	case n == len(buf):
		return 0, errLargeSecrets
	case n > 0 && buf[n-1] == '\n' && !verbatim:
		n--
	}
	return n, err
}

// CurrentSecrets returns the values that the files of s.Secrets and then of s.SecretFiles have
// now. For a file that cannot be read, it returns the corresponding element of fallback, or nil.
func CurrentSecrets(s *protocol.Spec, fallback [][]byte) [][]byte {
	values := make([][]byte, len(s.Secrets)+len(s.SecretFiles))
	copy(values, fallback)
	buf := make([]byte, smallArenaSize)
	for i, secret := range slices.Concat(s.Secrets, s.SecretFiles) {
		_, path, _ := strings.Cut(secret, "=")
		if n, err := readSecretFile([]byte(path+"\x00"), buf, i >= len(s.Secrets)); err == nil {
			values[i] = bytes.Clone(buf[:n])
		}
	}
	return values
}

// KeepSecrets returns a memfd with the loaded secrets, in the format that package protocol
// describes, or 0 if there are none. It is named after the run's directory.
//
// The supervisor and "dewar status" read it through /proc. Checks need the old values after a
// rotation, the supervisor can be replaced at any time, and servers such as Redis and nginx overwrite
// their own environment.
func (p *Plan) KeepSecrets(runDir string) (int, error) {
	if len(p.secretValues) == 0 {
		return 0, nil
	}
	fd, err := createMemfd(runDir)
	if err != nil {
		return 0, err
	}
	for _, value := range p.secretValues {
		var size [4]byte
		binary.BigEndian.PutUint32(size[:], uint32(len(value)))
		if err := cmp.Or(sys.WriteFull(fd, size[:]), sys.WriteFull(fd, value)); err != nil {
			sys.Close(fd)
			return 0, err
		}
	}
	return fd, nil
}

func createMemfd(name string) (int, error) {
	fd, err := unix.MemfdCreate(name, unix.MFD_CLOEXEC|unix.MFD_NOEXEC_SEAL)
	if err == syscall.EINVAL { // before Linux 6.3
		return unix.MemfdCreate(name, unix.MFD_CLOEXEC)
	}
	return fd, err
}

var errLargeSecrets = errors.New("the secrets of a process must not exceed 64 KB in total")

// createSecretFile returns a memfd that holds content and that only the run's user can read.
// Release closes it.
//
// A memfd disappears with the run whatever else dies, and has no name that another process could open.
// A program that closes its descriptors must read the secret first.
func (p *Plan) createSecretFile(content []byte) (int, error) {
	fd, err := createMemfd("secret")
	if err != nil {
		return -1, err
	}
	p.secretFds = append(p.secretFds, fd)
	if n, err := syscall.Pwrite(fd, content, 0); err != nil || n < len(content) {
		return -1, errors.Join(errors.New("write in-memory copy"), err)
	}
	if err := syscall.Fchown(fd, p.spec.UID, p.spec.GID); err != nil {
		return -1, err
	}
	return fd, syscall.Fchmod(fd, 0o400)
}
