package evidence

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/acl"
)

// allowRead gives a user read-only access to a directory and to files later created in it. It
// does nothing on file systems without ACL support.
func allowRead(dir string, uid int) error {
	if uid == os.Geteuid() {
		return nil
	}
	// The ACL's execute bit is masked out for files created with mode 0640.
	list := acl.List{
		{Tag: acl.Owner, Perm: acl.All},
		{Tag: acl.User, Perm: acl.Read | acl.Search, ID: uint32(uid)},
		{Tag: acl.OwningGroup},
		{Tag: acl.Mask, Perm: acl.Read | acl.Search},
		{Tag: acl.Other},
	}
	err := list.Set(dir)
	if err == nil {
		err = list.SetDefault(dir)
	}
	if err != nil && !errors.Is(err, unix.EOPNOTSUPP) && !errors.Is(err, unix.EPERM) {
		return fmt.Errorf("grant user %d read access: %w", uid, err)
	}
	return nil
}
