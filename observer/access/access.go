package access

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/task"
)

// Dir returns the directory in which the observers of a user have their key and their sockets.
func Dir(uid int, env func(string) string) (string, error) {
	if uid == 0 {
		return "/run/dewar-observer", nil
	}
	if xdg := env("XDG_RUNTIME_DIR"); filepath.IsAbs(xdg) {
		return filepath.Join(xdg, "dewar-observer"), nil
	}
	if home := env("HOME"); filepath.IsAbs(home) {
		return filepath.Join(home, ".cache/dewar-observer"), nil
	}
	return "", errors.New("find the directory of the observer: neither XDG_RUNTIME_DIR nor HOME says where it is")
}

// Key signs tokens.
type Key []byte

// OpenKey reads the key in a directory. If there is none, it makes both.
func OpenKey(dir string) (Key, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, fmt.Errorf("make the key for tokens: %w", err)
	}
	info, err := os.Lstat(dir)
	if err != nil {
		return nil, fmt.Errorf("make the key for tokens: %w", err)
	}
	if !info.IsDir() || safefile.Owner(info) != os.Geteuid() || info.Mode()&0o022 != 0 {
		return nil, fmt.Errorf("make the key for tokens: other users may write to %s: remove it", dir)
	}
	path := filepath.Join(dir, "key")
	key := make([]byte, sha256.Size)
	_, _ = rand.Read(key) // it never fails
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		if key, err = os.ReadFile(path); err == nil && len(key) != sha256.Size {
			err = fmt.Errorf("%s is not complete: remove it", path)
		}
	} else if err == nil {
		_, err = f.Write(key)
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		return nil, fmt.Errorf("make the key for tokens: %w", err)
	}
	return key, nil
}

// Token returns the token of a user.
func (k Key) Token(uid int) string {
	sum := hmac.New(sha256.New, k)
	fmt.Fprintf(sum, "observer %d", uid)
	return strconv.Itoa(uid) + "-" + hex.EncodeToString(sum.Sum(nil))
}

// User returns the user whose token this is.
func (k Key) User(token string) (uid int, ok bool) {
	id, _, _ := strings.Cut(token, "-")
	uid, err := strconv.Atoi(id)
	return uid, err == nil && len(k) > 0 && hmac.Equal([]byte(k.Token(uid)), []byte(token))
}

// MaySee reports whether a user may see a task: whether its files are the user's. Root and the user
// who runs the observer see all that it can read.
func MaySee(uid int, dir task.Dir) bool {
	if uid == 0 || uid == os.Geteuid() {
		return true
	}
	for _, path := range []string{string(dir), dir.TaskJSON()} {
		if info, err := os.Lstat(path); err != nil || safefile.Owner(info) != uid {
			return false
		}
	}
	return true
}

// MayRead reports whether a user may read an open file or directory of a task that the user may see.
// Others may have put it there: a program that root has started, or a container.
func MayRead(uid int, info fs.FileInfo) bool { return may(uid, info, 0o004) }

// MayEnter reports likewise whether a user may open what is in a directory.
func MayEnter(uid int, info fs.FileInfo) bool { return may(uid, info, 0o001) }

func may(uid int, info fs.FileInfo, others fs.FileMode) bool {
	return uid == 0 || uid == os.Geteuid() || safefile.Owner(info) == uid || info.Mode()&others != 0
}
