package nss

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os/exec"
	"os/user"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// commandTimeout is how long a directory may take to respond before it counts as unavailable.
const commandTimeout = 5 * time.Second

// ErrNotFound means that the host has no such user or group.
var ErrNotFound = errors.New("not found")

// UnavailableError means that an entry was not found while directories could not be searched.
type UnavailableError struct {
	Sources []string // as in nsswitch.conf
}

func (e *UnavailableError) Error() string {
	return fmt.Sprintf("the directory is unavailable (%s in %s)", strings.Join(e.Sources, ", "), configFile)
}

// LookupUser finds a user by name or, failing that, by uid. If there is none, the error is
// ErrNotFound or an *UnavailableError.
func LookupUser(name string) (*user.User, error) {
	account, err := user.Lookup(name)
	if err == nil {
		return account, nil
	}
	if !errors.As(err, new(user.UnknownUserError)) && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if _, err := strconv.ParseUint(name, 10, 32); err != nil {
		return lookupDirectoryUser(name)
	}
	if account, err := user.LookupId(name); err == nil {
		return account, nil
	}
	if !HasDirectory() { // images and containers often use IDs that have no name
		return nil, ErrNotFound
	}
	// getent treats every number as a uid, but some sites name their users with numbers.
	uid, err := run("id", "-u", "--", name)
	if err != nil {
		return nil, explainFailure("passwd", err)
	}
	return lookupDirectoryUser(uid)
}

func lookupDirectoryUser(key string) (*user.User, error) {
	const numFields = 7
	fields, err := getEntry("passwd", key, numFields)
	if err != nil {
		return nil, err
	}
	return &user.User{Username: fields[0], Uid: fields[2], Gid: fields[3], HomeDir: fields[5]}, nil
}

// LookupGID returns the ID of a group, with the errors of LookupUser. A number need not have a name.
func LookupGID(name string) (int, error) {
	group, err := user.LookupGroup(name)
	if err == nil {
		return strconv.Atoi(group.Gid)
	}
	if !errors.As(err, new(user.UnknownGroupError)) && !errors.Is(err, fs.ErrNotExist) {
		return 0, err
	}
	if gid, err := strconv.ParseUint(name, 10, 32); err == nil {
		return int(gid), nil
	}
	const numFields = 4
	fields, err := getEntry("group", name, numFields)
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(fields[2])
}

// Groups returns the supplementary groups of a user, and the sources whose groups may be missing
// because they are unavailable. It returns nothing on a host without a directory.
func Groups(name string) (gids []int, unavailable []string) {
	if len(directories("group", "initgroups")) == 0 {
		return nil, nil
	}
	out, err := run("getent", "--", "initgroups", name)
	if err != nil {
		return nil, directories("group", "initgroups")
	}
	for field := range strings.FieldsSeq(strings.TrimPrefix(out, name)) {
		if gid, err := strconv.Atoi(field); err == nil {
			gids = append(gids, gid)
		}
	}
	return gids, findUnavailable("group")
}

// getEntry returns the fields of an entry of passwd or group.
func getEntry(database, key string, numFields int) ([]string, error) {
	out, err := run("getent", "--", database, key)
	if err != nil {
		return nil, explainFailure(database, err)
	}
	fields := strings.Split(out, ":")
	if len(fields) < numFields {
		return nil, fmt.Errorf("getent printed an invalid %s entry for %q", database, key)
	}
	// getent reads "+0" and "4294967296" as the ID of root.
	isNumber := strings.Trim(key, "+-0123456789 \t\n\v\f\r") == ""
	if isNumber && fields[2] != key {
		return nil, ErrNotFound
	}
	return fields, nil
}

// explainFailure converts an error of run to ErrNotFound or an *UnavailableError.
func explainFailure(database string, err error) error {
	sources := directories(database)
	if errors.Is(err, ErrNotFound) {
		sources = findUnavailable(database)
	}
	if len(sources) == 0 {
		return ErrNotFound
	}
	return &UnavailableError{Sources: sources}
}

// run returns the output of one of the host's programs. If the program exits with a status other
// than 0, the error is ErrNotFound.
func run(program string, args ...string) (string, error) {
	path, err := exec.LookPath("/usr/bin/" + program) // the caller may have no PATH
	if err != nil {
		path = program
	}
	ctx, cancel := context.WithTimeout(context.Background(), commandTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.WaitDelay = time.Second
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	runtime.LockOSThread() // the parent-death signal is sent when this thread exits
	defer runtime.UnlockOSThread()
	out, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() {
		return "", ErrNotFound
	}
	return string(bytes.TrimSpace(out)), err
}
