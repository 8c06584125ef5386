// Command probe does in an image what stock servers do, and prints one line for each step: "ok", or
// the name of the step and its error. It then prints "done", and serves a Unix socket until it
// receives SIGTERM.
//
//	probe          keep the user
//	probe drop     switch from root to the image's user web first, as an entry point does
//	probe read     print the secret file
package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

const webUID, webGID = 12, 34

func main() {
	key := os.Getenv("KEY")
	switch mode := strings.Join(os.Args[1:], " "); mode {
	case "read":
		secret, err := os.ReadFile(key)
		fmt.Print(string(secret))
		exitOnError(err)
		return
	case "drop":
		exitOnError(errors.Join(os.Chown(key, webUID, -1), syscall.Setgroups(nil), syscall.Setgid(webGID), syscall.Setuid(webUID)))
	}
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, syscall.SIGHUP, syscall.SIGUSR1, syscall.SIGTERM)

	report("/tmp", os.WriteFile("/tmp/file", nil, 0o600))
	report("socket in TMPDIR", listenInTmpDir())
	report("rename", renameIntoSandbox())
	report("secret", errors.Join(readSecret(key), watchDir(filepath.Dir(key))))
	report("host name", resolveHostname())
	report("PID 1", signalInit(signals))
	report("notify", notify())
	report("listen", listenPrivately())
	fmt.Println("done")
	for sig := range signals {
		fmt.Println(sig)
		if sig == syscall.SIGTERM {
			time.AfterFunc(200*time.Millisecond, func() { os.Exit(0) }) // a duplicate is printed meanwhile
		}
	}
}

func exitOnError(err error) {
	if err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}

func report(step string, err error) {
	if err != nil {
		fmt.Printf("%s: %v\n", step, err)
	} else {
		fmt.Println("ok")
	}
}

func hasDropped() bool { return len(os.Args) > 1 }

func listenInTmpDir() error {
	_, err := net.Listen("unix", filepath.Join(os.TempDir(), strings.Repeat("s", 50)))
	return err
}

// renameIntoSandbox does nothing for a process that starts as root, which has no TMPDIR in an image.
func renameIntoSandbox() error {
	if os.Getuid() == 0 || hasDropped() {
		return nil
	}
	path := filepath.Join(os.TempDir(), "moved")
	return errors.Join(os.WriteFile(path, nil, 0o600), os.Rename(path, os.Getenv("DEWAR_SANDBOX")+"/moved"))
}

func readSecret(path string) error {
	resolved, err := filepath.EvalSymlinks(path)
	if err != nil {
		return err
	}
	var st syscall.Stat_t
	if err := syscall.Stat(resolved, &st); err != nil || st.Mode != syscall.S_IFREG|0o400 || int(st.Uid) != os.Getuid() {
		return fmt.Errorf("mode %o, owner %d, error %v", st.Mode, st.Uid, err)
	}
	const tmpfsMagic = 0x01021994
	var fs syscall.Statfs_t
	if err := syscall.Statfs(resolved, &fs); err != nil || fs.Type != tmpfsMagic {
		return fmt.Errorf("file system %x, error %v", fs.Type, err)
	}
	const fd = 7
	inherited := make([]byte, 100)
	n, _ := syscall.Read(fd, inherited)
	syscall.CloseOnExec(fd)
	byChild, err := exec.Command(os.Args[0], "read").Output()
	if err != nil || string(byChild) != "one" || string(inherited[:max(n, 0)]) != "one" {
		return fmt.Errorf("a child read %q (%v), and the descriptor has %d bytes", byChild, err, n)
	}
	return nil
}

func watchDir(dir string) error {
	fd, err := syscall.InotifyInit1(syscall.IN_CLOEXEC)
	if err != nil {
		return err
	}
	defer syscall.Close(fd)
	_, err = syscall.InotifyAddWatch(fd, dir, syscall.IN_MODIFY)
	return err
}

func resolveHostname() error {
	name, err := os.Hostname()
	if err == nil {
		_, err = net.LookupHost(name)
	}
	return err
}

// signalInit does nothing after a switch, because the kernel lets no other user signal root's init.
func signalInit(signals <-chan os.Signal) error {
	if hasDropped() {
		return nil
	}
	if err := syscall.Kill(1, syscall.SIGHUP); err != nil {
		return err
	}
	select {
	case <-signals:
		return nil
	case <-time.After(30 * time.Second):
		return errors.New("the signal did not arrive")
	}
}

func notify() error {
	conn, err := net.Dial("unixgram", os.Getenv("NOTIFY_SOCKET"))
	if err == nil {
		_, err = conn.Write([]byte("READY=1"))
	}
	return err
}

// listenPrivately serves a socket that only web can use, like that of php-fpm.
func listenPrivately() error {
	const path = "/home/web/socket"
	l, err := net.Listen("unix", path)
	if err != nil {
		return err
	}
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			conn.Close()
		}
	}()
	return errors.Join(os.Chown(path, webUID, webGID), os.Chmod(path, 0o600))
}
