package local

import (
	"net"
	"net/netip"
	"strconv"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/resources"
)

const (
	firstPort, totalPorts = 31000, 1700 // below the kernel's ephemeral port range
	portsPerAgent         = 50

	// firstFixedPort starts the range of fixed ports. Of the agents that share an address, only
	// the first offers it.
	firstFixedPort = 1024
)

// portBlocks are the ranges of portsPerAgent ports that the agents offer. Each is locked with an
// abstract Unix socket, so that concurrent clusters offer different ones while there are enough.
type portBlocks struct {
	blocks []int
	locks  []net.PacketConn
}

// lockPortBlocks selects a block for each agent. The search starts at a block that depends on the
// scheduler's address, so that a resumed cluster usually gets the same ones.
func lockPortBlocks(address string, agents int) portBlocks {
	start := portOf(address) % (MaxAgents / agents) * agents
	var p portBlocks
	var shared []int
	for i := 0; i < MaxAgents && len(p.blocks) < agents; i++ {
		block := (start + i) % MaxAgents
		lock, err := net.ListenPacket("unixgram", "@dewar-local-ports-"+strconv.Itoa(block))
		if err != nil {
			shared = append(shared, block)
			continue
		}
		p.blocks, p.locks = append(p.blocks, block), append(p.locks, lock)
	}
	p.blocks = append(p.blocks, shared[:agents-len(p.blocks)]...)
	return p
}

// resource returns the ports of the agent with the given index.
func (p portBlocks) resource(agent int, fixed bool) mesos.Resource {
	first := uint64(firstPort + p.blocks[agent]*portsPerAgent)
	ranges := resources.BuildRanges().Span(first, first+portsPerAgent-1)
	if fixed {
		ranges = ranges.Span(firstFixedPort, firstPort-1)
	}
	return resources.Build().Name(resources.NamePorts).Ranges(ranges.Ranges.Sort().Squash()).Resource
}

// address returns a loopback address for the agent with the given index. Concurrent clusters get
// different ones, like their ports.
func (p portBlocks) address(agent int) netip.Addr {
	return netip.AddrFrom4([4]byte{127, 0, 10, byte(p.blocks[agent] + 1)})
}

// portOf returns the port of host:port, or 0 if there is none.
func portOf(address string) int {
	_, text, _ := net.SplitHostPort(address)
	port, _ := strconv.Atoi(text)
	return port
}

func (p portBlocks) unlock() {
	for _, lock := range p.locks {
		_ = lock.Close() // it has no data to lose
	}
}
