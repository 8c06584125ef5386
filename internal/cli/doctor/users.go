package doctor

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/dewarhq/dewar/sandbox/image"
	"github.com/dewarhq/dewar/sandbox/userns"
)

// users finds by trying whether tasks can have private users.
func users() Fact {
	const name, need = "private users", "needed only by tasks with an image or with users: private"
	if os.Geteuid() != 0 {
		if err := userns.CheckOuter(); err != nil {
			return warn(name, err.Error(), need)
		}
		return ok(name, "newuidmap maps the subordinate ids of this user")
	}
	pool, err := userns.MachinePool()
	if err != nil {
		return warn(name, err.Error(), need)
	}
	all := []userns.Extent{{Outside: pool.First, Count: pool.Ranges * userns.Size}}
	ns, err := userns.New(all, all)
	if err != nil {
		return warn(name, err.Error(), need)
	}
	defer ns.Close()
	store := string(image.Here())
	for _, err := os.Stat(store); err != nil && store != filepath.Dir(store); _, err = os.Stat(store) {
		store = filepath.Dir(store)
	}
	switch mapped, err := userns.MapsLayers(store); {
	case err != nil:
		return warn(name, err.Error(), need)
	case !mapped:
		return warn(name, "all tasks with images share one range of ids, and use a copy of each layer",
			"a range for each task takes Linux 5.19, and "+store+" on a file system that maps owners, such as ext4, xfs or btrfs")
	}
	return ok(name, fmt.Sprintf("a range of ids for each of %d tasks, from %d", pool.Tasks(), pool.First))
}
