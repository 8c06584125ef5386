package web

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

// endpointFacts returns the DNS name of a job and, for each named port, the first few addresses
// at which it is serving.
func (req *pageRequest) endpointFacts(key fsm.Key) (facts [][]string) {
	const maxAddresses = 5
	if name := req.reader.DNSName(key); name != "" {
		facts = append(facts, []string{"DNS name", name})
	}
	list, err := req.svc.Endpoints(req.visitor.Principal, string(key), "", false)
	if err != nil {
		return append(facts, []string{"Endpoints", sanitize(err.Error())})
	}
	byPort := map[string][]string{}
	for _, e := range list.Endpoints {
		for name, port := range e.Ports {
			byPort[name] = append(byPort[name], net.JoinHostPort(cmp.Or(e.Address, e.Host), strconv.Itoa(port)))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byPort)) {
		addresses := byPort[name]
		if more := len(addresses) - maxAddresses; more > 0 {
			addresses = append(addresses[:maxAddresses], fmt.Sprintf("and %d more", more))
		}
		facts = append(facts, []string{"Endpoints (" + name + ")", sanitize(strings.Join(addresses, ", "))})
	}
	return facts
}
