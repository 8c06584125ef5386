package doctor

import "github.com/dewarhq/dewar/supervisor/network"

func privateNetwork() Fact {
	const name = "private network"
	program, err := network.Check()
	if err != nil {
		return warn(name, err.Error(), "needed only by tasks with network: private")
	}
	return ok(name, program+" has /dev/net/tun and a default route")
}
