package doctor

import (
	"context"

	"github.com/dewarhq/dewar/supervisor/network"
)

// checkPrivateNetwork creates a private network and reports what does not work in it.
func checkPrivateNetwork() []Fact {
	const name, remedy = "private network", "needed only by tasks with network: private"
	ctx := context.Background()
	program, err := network.Check()
	if err != nil {
		return []Fact{warnFact(name, err.Error(), remedy)}
	}
	facts := []Fact{okFact(name, program+" can connect a network namespace")}
	defects, err := network.Probe(ctx, program)
	if err != nil {
		facts[0] = warnFact(name, err.Error(), remedy)
	}
	if defects.NameServer {
		facts = append(facts, warnFact("pasta DNS", "pasta cannot read the file that /etc/resolv.conf links to, so names do not resolve in a private network",
			`add "/run/systemd/resolve/*.conf r," to /etc/apparmor.d/abstractions/passt, and run "systemctl reload apparmor"`))
	}
	if defects.HalfClose {
		facts = append(facts, warnFact("pasta half-close", "in a private network, a client that closes its sending side never sees the end of the response; in such versions, remote clients also hang if the server speaks first, as MySQL and SMTP do",
			"install a newer passt, such as Debian 13's"))
	}
	if warning := network.LoopbackWarning(ctx, program); warning != "" {
		facts = append(facts, warnFact("published ports", warning, "affects only tasks with network: private that have ports"))
	}
	return facts
}
