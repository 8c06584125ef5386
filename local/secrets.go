package local

import (
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/dewarhq/dewar/mesos/localctl"
)

// Files in the cluster's directory that only its owner can read. Without these secrets, any
// user on the host could run commands as the owner.
const (
	tokenName      = "token"      // the token that the scheduler requires for changes
	tokensName     = "tokens"     // the scheduler's token file, which contains the hash of that token
	credentialName = "credential" // authenticates the scheduler to the Mesos master
)

const (
	principal = "dewar"
	guestLine = "everybody read none"
)

// TokenFile returns the path of the file with the scheduler's token, which changes with
// each restart.
func (c *Cluster) TokenFile() string { return filepath.Join(c.config.Dir, tokenName) }

// renewToken generates a token for the next scheduler, and keeps those that the user has added.
// Requests without a token, such as those from browsers, are read-only: any user on the host can see
// the tasks' processes anyway.
func (c *Cluster) renewToken() error {
	name := strings.Join(strings.FieldsFunc(c.user, func(r rune) bool { return r <= ' ' || r == '#' }), "-")
	token := localctl.TokenPrefix + rand.Text()
	line := fmt.Sprintf("%s admin sha256:%x", name, sha256.Sum256([]byte(token)))
	tokens := filepath.Join(c.config.Dir, tokensName)
	previous, err := os.ReadFile(tokens)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	lines := []string{line, guestLine}
	for old := range strings.Lines(string(previous)) {
		if old = strings.TrimSpace(old); old != guestLine && !strings.HasPrefix(old, name+" admin ") {
			lines = append(lines, old)
		}
	}
	c.token.Store(&token)
	return errors.Join(writeSecret(c.TokenFile(), token+"\n"), writeSecret(tokens, strings.Join(lines, "\n")+"\n"))
}

// newSecret generates the secret that authenticates the scheduler to the Mesos master.
func (c *Cluster) newSecret() error {
	c.secret = rand.Text()
	return writeSecret(filepath.Join(c.config.Dir, credentialName), fmt.Sprintf("%s %s\n", principal, c.secret))
}

// writeSecret writes a file that only its owner can read, replacing any existing file.
func writeSecret(path, text string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return os.WriteFile(path, []byte(text), 0o600)
}
