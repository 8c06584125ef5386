//go:build linux

package pull

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"runtime"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/image"
	"github.com/dewarhq/dewar/task"
)

// Artifacts are unpacked in stagingDir, and moved to the sandbox when all of them are complete.
// stagingDir belongs to the task's user, but its parent is private, so only the worker can reach
// it.
const (
	stagingParent = ".artifacts"
	stagingDir    = stagingParent + "/files"
	sandboxDir    = "sandbox"
	digestsFile   = ".digests" // see task.Dir
)

// errReported means that the worker has failed and printed the cause.
var errReported = errors.New("the worker failed")

// installArtifacts puts the artifacts of the launch on stdin into the sandbox of a task that has
// not started yet. It can be repeated after an interruption.
func installArtifacts(dir string) error {
	l, err := readLaunch()
	if err != nil {
		return err
	}
	owner, err := sandbox.LookupUser(l.User)
	if err != nil {
		return err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	staging, err := createStaging(root, owner)
	if err != nil {
		return fmt.Errorf("create a directory for artifacts: %w", err)
	}
	defer staging.Close()
	cache := openCache(&l, owner)
	defer cache.Close()
	digests, err := createDigests(root, &l)
	if err != nil {
		return err
	}
	defer digests.Close()
	err = runWorker(&l, staging, cache, digests)
	if err == nil {
		err = moveToSandbox(root, l.Task.Storage)
	}
	if err == nil && (l.Sync || l.Job == task.JobKey{}) { // only tasks outside Mesos are resumed after a reboot
		err = os.NewSyscallError("syncfs", unix.Syncfs(int(staging.Fd())))
	}
	if err != nil {
		_ = root.Remove(digestsFile) // it may not exist
	}
	return cmp.Or(err, root.RemoveAll(stagingParent))
}

func createStaging(root *os.Root, owner sandbox.User) (*os.File, error) {
	if err := root.RemoveAll(stagingParent); err != nil {
		return nil, err
	}
	if err := root.MkdirAll(stagingDir, 0o700); err != nil {
		return nil, err
	}
	if os.Geteuid() == 0 {
		if err := root.Lchown(stagingDir, owner.UID, owner.GID); err != nil {
			return nil, err
		}
	}
	return root.Open(stagingDir)
}

// createDigests creates digestsFile, or returns nil if the task specifies all digests.
func createDigests(root *os.Root, l *task.Launch) (*os.File, error) {
	if !hasUnknownDigest(l) {
		return nil, nil
	}
	return root.OpenFile(digestsFile, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o640)
}

func hasUnknownDigest(l *task.Launch) bool {
	return slices.ContainsFunc(l.Task.Artifacts, func(a task.Artifact) bool { return a.SHA256 == "" })
}

// openCache returns the cache of the task's role, or nil if it is not needed or not available.
//
// Without a cache, as when the image store is full or not writable, the task still gets its
// downloads.
func openCache(l *task.Launch, owner sandbox.User) *os.File {
	for _, a := range l.Task.Artifacts {
		if a.SHA256 == "" {
			continue
		}
		cache, err := image.DefaultStore().OpenArtifactCache(l.Job.Role, owner.UID, owner.GID)
		if err != nil { // for example, the user has no home directory
			logf("artifacts are not cached: %v", err)
		}
		return cache
	}
	return nil
}

// runWorker runs "dewar-image fetch", which is killed if this process exits.
func runWorker(l *task.Launch, staging, cache, digests *os.File) error {
	launch, err := l.Encode()
	if err != nil {
		return err
	}
	runtime.LockOSThread() // the parent-death signal is sent when this thread exits
	defer runtime.UnlockOSThread()
	cmd := exec.Command("/proc/self/exe", "fetch", "uncached")
	cmd.Args[0] = os.Args[0]
	cmd.ExtraFiles = []*os.File{staging, cache, digests} // the last two may be nil
	if cache != nil {
		cmd.Args[2] = "cached"
	}
	cmd.Env = append(os.Environ(), fmt.Sprintf("%s=%d", workerParentEnv, os.Getpid()))
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(launch), os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	err = cmd.Run()
	exit, exited := errors.AsType[*exec.ExitError](err)
	if exited && exit.ExitCode() == exitSystem {
		return errReported
	}
	if exited && exit.Sys().(syscall.WaitStatus).Signal() == syscall.SIGKILL {
		err = fmt.Errorf("%w, probably because unpacking ran out of memory; %s", err, memoryRemedy)
	}
	if err != nil {
		return interruptedError{error: fmt.Errorf("download artifacts: %w", err)}
	}
	return nil
}

// moveToSandbox moves the staged files into the sandbox, which is created if necessary.
func moveToSandbox(root *os.Root, storage []task.Storage) error {
	for _, s := range storage {
		if _, err := root.Lstat(stagingDir + "/" + s.Name); err == nil {
			return fmt.Errorf("an artifact contains %s, which is the name of the task's storage: set dest to a subdirectory", s.Name)
		}
	}
	if _, err := root.Lstat(stagingDir + "/.logs"); err == nil {
		return errors.New("an artifact contains .logs, which is reserved for Dewar: set dest to a subdirectory")
	}
	if info, err := root.Lstat(stagingDir + "/.tmp"); err == nil && !info.IsDir() {
		return errors.New("an artifact contains .tmp, which is reserved for Dewar: set dest to a subdirectory")
	}
	if err := root.Mkdir(sandboxDir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("create the sandbox: %w", err)
	}
	if err := mergeDir(root, "."); err != nil {
		return fmt.Errorf("move artifacts into the sandbox: %w", err)
	}
	return nil
}

// mergeDir moves the entries of a staged directory to the same directory in the sandbox, which may
// have files from the Mesos fetcher or from an interrupted attempt. It follows no symlinks.
func mergeDir(root *os.Root, dir string) error {
	entries, err := fs.ReadDir(root.FS(), path.Join(stagingDir, dir))
	if err != nil {
		return err
	}
	for _, e := range entries {
		name := path.Join(dir, e.Name())
		from, to := path.Join(stagingDir, name), path.Join(sandboxDir, name)
		existing, err := root.Lstat(to)
		link, _ := root.Readlink(to)
		switch {
		case err == nil && dir == "." && link == "../"+name:
			err = fmt.Errorf("%s is the name of a persistent volume: set dest to another directory", name)
		case err == nil && existing.IsDir() && e.IsDir():
			err = mergeDir(root, name)
		default:
			err = cmp.Or(root.RemoveAll(to), root.Rename(from, to))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
