package roletoken

import (
	"crypto/sha512"
	"errors"
	"fmt"
	"strings"

	"github.com/dewarhq/dewar/task"
)

// marker precedes the comma-separated roles in the comment of an entry.
const marker = "dewar:roles="

// Hash returns the digest that the token file holds for a token with the given roles.
func Hash(token string, roles []string) [sha512.Size256]byte {
	return sha512.Sum512_256([]byte(marker + strings.Join(roles, ",") + " " + token))
}

// Comment returns the comment, without "#", that limits an entry to roles.
func Comment(roles []string) string { return marker + strings.Join(roles, ",") }

// ParseComment returns the roles in the comment of an entry, or nil if the entry is not limited.
// Other words may follow the roles.
func ParseComment(comment string) ([]string, error) {
	for word := range strings.FieldsSeq(comment) {
		if list, ok := strings.CutPrefix(word, marker); ok {
			roles := strings.Split(list, ",")
			return roles, CheckRoles(roles)
		}
	}
	return nil, nil
}

// CheckRoles returns an error unless a token can be limited to roles. A job runs as the user that
// its role names, so a role that is known to control the host or the cluster would be no limit.
// Those are root, the scheduler's user dewar, and numbers, which select any user by ID.
func CheckRoles(roles []string) error {
	if len(roles) == 0 {
		return errors.New("at least one job role is required")
	}
	for _, role := range roles {
		err := task.CheckKeyPart(role)
		switch {
		case err != nil:
		case role == "root":
			err = errors.New("its jobs would run as root")
		case role == "dewar":
			err = errors.New("its jobs would run as the scheduler's user")
		case strings.Trim(role, "0123456789") == "":
			err = errors.New("a number would select a user by ID; use a name")
		}
		if err != nil {
			return fmt.Errorf("cannot limit a token to job role %s: %w", task.Quote(role), err)
		}
	}
	return nil
}
