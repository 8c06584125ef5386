package announce

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/go-zookeeper/zk"

	"github.com/dewarhq/dewar/internal/safefile"
)

// Auth is the content of a file in the format of Aurora's --announcer-zookeeper-auth-config:
// the ZooKeeper credentials and the ACL for the nodes that the executor creates.
//
//	{"auth": [{"scheme": "digest", "credential": "user:password"}],
//	 "acl":  [{"scheme": "digest", "credential": "user:password", "permissions": {"read": true, …}}]}
//
// The permissions are read, write, create, delete and admin; omitted ones are denied. For the
// digest scheme, the credential is plain text and is hashed by this package.
type Auth struct {
	Credentials []Credential `json:"auth"`
	ACL         []ACLEntry   `json:"acl"`
}

// Credential identifies a client of ZooKeeper.
type Credential struct {
	Scheme     string `json:"scheme"`
	Credential string `json:"credential"`
}

// ACLEntry holds the permissions of one client.
type ACLEntry struct {
	Credential
	Permissions struct {
		Read   bool `json:"read"`
		Write  bool `json:"write"`
		Create bool `json:"create"`
		Delete bool `json:"delete"`
		Admin  bool `json:"admin"`
	} `json:"permissions"`
}

// ReadAuth reads an Auth file. Errors name the file but never include its secrets.
func ReadAuth(path string) (*Auth, error) {
	data, err := safefile.ReadText(path)
	if err != nil {
		return nil, fmt.Errorf("read the ZooKeeper credentials: %w", err)
	}
	var a Auth
	d := json.NewDecoder(strings.NewReader(data))
	d.DisallowUnknownFields()
	if err = d.Decode(&a); err == nil {
		err = a.validate()
	}
	if err != nil {
		return nil, fmt.Errorf("read the ZooKeeper credentials from %s: %w", path, err)
	}
	return &a, nil
}

func (a *Auth) validate() error {
	var errs []error
	checkCredential := func(field string, i int, c Credential) {
		switch {
		case c.Scheme == "" || c.Credential == "":
			errs = append(errs, fmt.Errorf("%s[%d] requires both a scheme and a credential", field, i))
		case c.Scheme == "digest" && strings.Count(c.Credential, ":") != 1:
			errs = append(errs, fmt.Errorf("%s[%d]: invalid digest credential: expected user:password", field, i))
		}
	}
	for i, c := range a.Credentials {
		checkCredential("auth", i, c)
	}
	for i, c := range a.ACL {
		checkCredential("acl", i, c.Credential)
		if c.permissionBits() == 0 {
			errs = append(errs, fmt.Errorf("acl[%d] grants no permissions; specify permissions such as {\"read\": true}", i))
		}
	}
	return errors.Join(errs...)
}

func (a *ACLEntry) permissionBits() int32 {
	var bits int32
	for _, p := range []struct {
		given bool
		bit   int32
	}{
		{a.Permissions.Read, zk.PermRead}, {a.Permissions.Write, zk.PermWrite}, {a.Permissions.Create, zk.PermCreate},
		{a.Permissions.Delete, zk.PermDelete}, {a.Permissions.Admin, zk.PermAdmin},
	} {
		if p.given {
			bits |= p.bit
		}
	}
	return bits
}

// acl returns the ACL for new nodes.
func (a *Auth) acl() []zk.ACL {
	if a == nil || len(a.ACL) == 0 {
		return zk.WorldACL(zk.PermAll)
	}
	var acl []zk.ACL
	for _, entry := range a.ACL {
		if user, password, ok := strings.Cut(entry.Credential.Credential, ":"); entry.Scheme == "digest" && ok {
			acl = append(acl, zk.DigestACL(entry.permissionBits(), user, password)...)
			continue
		}
		acl = append(acl, zk.ACL{Perms: entry.permissionBits(), Scheme: entry.Scheme, ID: entry.Credential.Credential})
	}
	return acl
}
