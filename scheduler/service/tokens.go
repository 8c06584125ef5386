package service

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/scheduler/roletoken"
	"github.com/dewarhq/dewar/task"
)

// tokenSource provides the tokens that are valid now.
type tokenSource interface {
	load() (*tokenTable, error)
}

// tokenFile is a token file that is reloaded when it changes. Each line has the form
//
//	NAME ROLE sha256:HEX
//
// where HEX is the SHA-256 of the token; # begins a comment. An unsalted hash is sufficient
// because tokens are long and random (see "dewar cluster token"). The line "NAME ROLE none"
// assigns a role to requests without a known token, which are otherwise rejected. Package
// roletoken describes the entry of a token that is limited to job roles. An invalid line is logged
// and ignored.
type tokenFile struct {
	path string
	log  *slog.Logger

	mu    sync.Mutex
	table *tokenTable
	info  os.FileInfo // of the file from which table was read
}

// tokenID identifies an entry of the token file by its hash. It is zero for the anonymous entry.
type tokenID [sha256.Size]byte

// tokenTable is the contents of a token file. It does not change once it has been parsed.
type tokenTable struct {
	entries   map[tokenID]Principal
	limited   []Principal // the entries that are limited to job roles
	anonymous Principal   // requests without a known token
	invalid   []error     // one for each line that was ignored
}

// newAdminTable returns the table of a scheduler without a token file.
func newAdminTable(token string) *tokenTable {
	admin := Principal{Name: "admin", Role: Admin, Authenticated: true, token: sha256.Sum256([]byte(token))}
	return &tokenTable{entries: map[tokenID]Principal{admin.token: admin}}
}

func (t *tokenTable) load() (*tokenTable, error) { return t, nil }

// authenticate returns the principal for a token, or the anonymous principal if the token is
// empty or unknown.
func (t *tokenTable) authenticate(token string) Principal {
	if token == "" {
		return t.anonymous
	}
	if p, known := t.entries[sha256.Sum256([]byte(token))]; known && !p.IsLimited() {
		return p
	}
	for _, p := range t.limited {
		if p.token == roletoken.Hash(token, p.JobRoles) {
			return p
		}
	}
	return t.anonymous
}

// grants reports whether the entry from which p was authenticated still has the same permissions.
func (t *tokenTable) grants(p Principal) bool {
	current := t.anonymous
	if p.Authenticated {
		current = t.entries[p.token]
	}
	return current.Role == p.Role && slices.Equal(current.JobRoles, p.JobRoles)
}

// load returns the current contents of the file.
func (t *tokenFile) load() (*tokenTable, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	info, err := os.Stat(t.path)
	if err != nil {
		return nil, fmt.Errorf("read the token file: %w", err)
	}
	if os.SameFile(info, t.info) && info.Size() == t.info.Size() && info.ModTime().Equal(t.info.ModTime()) {
		return t.table, nil
	}
	if info.Mode().IsRegular() && info.Mode()&0o002 != 0 {
		return nil, fmt.Errorf("the token file is world-writable, so any user of this host could become an administrator; run: chmod go-w %s", t.path)
	}
	data, err := safefile.ReadLimited(t.path, safefile.MaxConfigSize)
	if err != nil {
		return nil, fmt.Errorf("read the token file: %w", err)
	}
	t.table = parseTokens(data)
	t.info = info
	for _, err := range t.table.invalid[:min(len(t.table.invalid), task.MaxErrors)] {
		t.log.Warn(fmt.Sprintf("token file %s: ignoring %v", t.path, err))
	}
	if len(t.table.entries) == 0 && t.table.anonymous.Role == Nobody {
		t.log.Warn(fmt.Sprintf(`token file %s has no tokens, so every request is rejected; add one with "dewar cluster token"`, t.path))
	}
	return t.table, nil
}

func parseTokens(data []byte) *tokenTable {
	table := &tokenTable{entries: map[tokenID]Principal{}}
	decoded, _ := text.Decode(data) // a damaged line is invalid, and must not lock out the other tokens
	for i, line := range strings.Split(decoded, "\n") {
		entry, comment, _ := strings.Cut(line, "#")
		if fields := strings.Fields(entry); len(fields) > 0 {
			if err := table.add(fields, comment); err != nil {
				table.invalid = append(table.invalid, fmt.Errorf("line %d: %w", i+1, err))
			}
		}
	}
	return table
}

// add adds the entry in the fields and the comment of one line.
func (t *tokenTable) add(fields []string, comment string) error {
	if len(fields) != 3 {
		return fmt.Errorf("expected NAME ROLE sha256:HEX, but found %s", text.Count(len(fields), "field"))
	}
	p := Principal{Name: fields[0], Role: Role(slices.Index(roleNames, fields[1]))}
	if p.Role <= Nobody {
		return fmt.Errorf("invalid role %s: expected read, deploy or admin", task.Quote(fields[1]))
	}
	var err error
	p.JobRoles, err = roletoken.ParseComment(comment)
	if err != nil {
		return err
	}
	if p.IsLimited() && (p.Role != Deploy || fields[2] == "none") {
		return fmt.Errorf(`cannot limit %s to job roles: that requires a deploy token from "dewar cluster token --roles"`, p.Name)
	}
	if fields[2] == "none" {
		if t.anonymous.Role > Nobody {
			return fmt.Errorf(`both %s and %s have the token "none"; only one such entry is allowed`, t.anonymous.Name, p.Name)
		}
		t.anonymous = p
		return nil
	}
	digits, hasPrefix := strings.CutPrefix(fields[2], "sha256:")
	decoded, err := hex.DecodeString(digits)
	if !hasPrefix || err != nil || len(decoded) != sha256.Size {
		return fmt.Errorf(`invalid token hash for %s: expected "sha256:" and 64 hexadecimal digits`, p.Name)
	}
	p.token = tokenID(decoded)
	p.Authenticated = true
	if other, duplicate := t.entries[p.token]; duplicate {
		return fmt.Errorf("%s has the same token as %s", p.Name, other.Name)
	}
	t.entries[p.token] = p
	if p.IsLimited() {
		t.limited = append(t.limited, p)
	}
	return nil
}

// TokenRemedy tells a client without a valid token how to get one.
func (s *Service) TokenRemedy() string {
	if s.config.AdminToken == "" {
		return `ask an administrator for a token; for a "dewar local" cluster, run: unset DEWAR_TOKEN_FILE; export DEWAR_TOKEN=$(dewar local token)`
	}
	return fmt.Sprintf(`this scheduler accepts only the token in %s: run dewar with sudo on its host, `+
		`or set "tokens" in its settings and give each client a token (see "dewar cluster token")`, s.config.AdminTokenPath)
}

// InvalidTokenLines returns the number of lines of the token file that are ignored.
func (s *Service) InvalidTokenLines() int {
	if s.tokens == nil {
		return 0
	}
	table, err := s.tokens.load()
	if err != nil { // every request fails and logs the error
		return 0
	}
	return len(table.invalid)
}
