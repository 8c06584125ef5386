package client

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/roletoken"
)

// NewToken generates a token for a user with a role (read, deploy or admin), and the matching
// line for the scheduler's token file. The name must not contain spaces or #.
func NewToken(name, role string) (token, line string) {
	token = randomToken()
	return token, fmt.Sprintf("%s %s sha256:%x", name, role, sha256.Sum256([]byte(token)))
}

// NewLimitedToken is like NewToken for a deploy token that is limited to the jobs of jobRoles. It
// returns an error if a role is invalid or privileged, such as root. A scheduler that does not
// support such tokens accepts the line, but not the token.
func NewLimitedToken(name string, jobRoles []string) (token, line string, err error) {
	if err := roletoken.CheckRoles(jobRoles); err != nil {
		return "", "", err
	}
	token = randomToken()
	return token, fmt.Sprintf("%s %s sha256:%x # %s", name, v1.RoleDeploy, roletoken.Hash(token, jobRoles), roletoken.Comment(jobRoles)), nil
}

func randomToken() string { return "dewar-" + rand.Text() }
