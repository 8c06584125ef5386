package master

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/mesos/mesosapi"
	"github.com/dewarhq/dewar/scheduler/place"
)

// ReadInventory returns what the master at an address reports at /slaves and /roles. Like Probe, it blocks, and may
// be called from any goroutine.
func (c *Conn) ReadInventory(ctx context.Context, address string) (place.Inventory, error) {
	var state struct {
		Agents []agentState `json:"slaves"`
		Roles  []roleState  `json:"roles"`
	}
	peer := c.config.newPeer(address)
	for _, path := range []string{"/slaves", "/roles"} {
		if err := peer.GetJSON(ctx, path, &state); err != nil {
			return place.Inventory{}, explainDenial(err)
		}
	}
	quotas, err := convertQuotas(state.Roles, c.config.Roles)
	if err != nil {
		return place.Inventory{}, err
	}
	inventory := place.Inventory{Quotas: quotas}
	for i := range state.Agents {
		inventory.Agents = append(inventory.Agents, state.Agents[i].supply(c.config.Roles))
	}
	return inventory, nil
}

// explainDenial adds the remedy to an error if the master has rejected the scheduler's credential.
func explainDenial(err error) error {
	response, ok := errors.AsType[*mesosapi.ResponseError](err)
	if ok && (response.Status == http.StatusUnauthorized || response.Status == http.StatusForbidden) {
		return fmt.Errorf("%w; the scheduler's principal requires permission to read the master's /slaves and /roles", err)
	}
	return err
}

// agentState is an element of /slaves.
type agentState struct {
	ID          string          `json:"id"`
	Hostname    string          `json:"hostname"`
	Attributes  agentAttributes `json:"attributes"`
	Active      bool            `json:"active"`
	Deactivated bool            `json:"deactivated"`

	// The lists omit the resources of roles that the principal may not view, but Total and UsedTotal do not.
	Total      quantities              `json:"resources"`
	UsedTotal  quantities              `json:"used_resources"`
	Used       resourcePool            `json:"used_resources_full"`
	Unreserved resourcePool            `json:"unreserved_resources_full"`
	Reserved   map[string]resourcePool `json:"reserved_resources_full"`
}

// supply returns the resources of an agent that a framework with the given roles can use.
func (a *agentState) supply(roles []string) place.Supply {
	var reserved resourcePool
	for role, resources := range a.Reserved {
		if mayUseReservation(roles, role) {
			reserved = append(reserved, resources...)
		}
	}
	usedReserved, usedUnreserved := a.Used.partition()
	quotaUse := usedUnreserved.total()
	shared := reserved.sharedBy(roles)
	freeReserved := shared.total().Beyond(usedReserved.sharedBy(roles).total())
	all := slices.Concat(a.Unreserved, reserved)
	return place.Supply{
		Agent:     place.Agent{ID: a.ID, Host: a.Hostname, Attributes: a.Attributes},
		Inactive:  !a.Active || a.Deactivated,
		Size:      all.total(),
		Ports:     all.portRanges(),
		Free:      a.Unreserved.total().Beyond(quotaUse.Plus(a.hiddenUnreservedUse())).Plus(freeReserved),
		FreePorts: place.SubtractRanges(slices.Concat(a.Unreserved, shared).portRanges(), a.UsedTotal.Ports),
		Reserved:  freeReserved,
		QuotaUse:  quotaUse,
	}
}

// hiddenUnreservedUse returns the minimum of the unreserved resources that are used by roles that the principal may not
// view. The rest of their use may be in their reservations, and counting it would hold updates that have room.
func (a *agentState) hiddenUnreservedUse() place.Resources {
	visible := a.Unreserved.nonRevocable()
	for _, reserved := range a.Reserved {
		visible = visible.Plus(reserved.nonRevocable())
	}
	hiddenReservations := a.Total.resources(place.Resources{}).Beyond(visible)
	hiddenUse := a.UsedTotal.resources(place.Resources{}).Beyond(a.Used.nonRevocable())
	return hiddenUse.Beyond(hiddenReservations)
}

// mayUseReservation reports whether one of roles is the role of a reservation, or a descendant of that.
func mayUseReservation(roles []string, reservedFor string) bool {
	return slices.ContainsFunc(roles, func(role string) bool { return isInSubtree(role, reservedFor) })
}

func isInSubtree(role, root string) bool { return role == root || strings.HasPrefix(role, root+"/") }

// sharedBy returns those reserved resources that any task of the given roles can use.
func (p resourcePool) sharedBy(roles []string) (shared resourcePool) {
	for i := range p {
		if r := &p[i]; mayUseReservation(roles, reservationRole(r)) && reservationLabel(r, jobLabel) == "" {
			shared = append(shared, *r)
		}
	}
	return shared
}

// nonRevocable returns the sums that the master reports as quantities. They include all kinds of disks.
func (p resourcePool) nonRevocable() place.Resources {
	var plain resourcePool
	for _, r := range p {
		if r.Revocable == nil {
			plain = append(plain, mesos.Resource{Name: r.Name, Scalar: r.Scalar})
		}
	}
	return plain.total()
}

// quantities is the master's summary of some resources.
type quantities struct {
	CPUs  *float64  `json:"cpus"`
	Mem   *float64  `json:"mem"`
	Disk  *float64  `json:"disk"`
	GPUs  *float64  `json:"gpus"`
	Ports rangeList `json:"ports"`
}

// resources returns the quantities, and the values of missing for those that are not set.
func (q *quantities) resources(missing place.Resources) place.Resources {
	r := missing
	if q.CPUs != nil {
		r.CPU = *q.CPUs
	}
	if q.Mem != nil {
		r.RAM = megabytes(*q.Mem)
	}
	if q.Disk != nil {
		r.Disk = megabytes(*q.Disk)
	}
	if q.GPUs != nil {
		r.GPU = int(*q.GPUs)
	}
	return r
}

// rangeList is a list of ports, which an agent's summary has as a string such as "[80-80, 31000-31005]".
type rangeList []place.Range

func (l *rangeList) UnmarshalJSON(data []byte) error {
	var text string
	if json.Unmarshal(data, &text) != nil { // the summary of a role has only the number of ports
		return nil
	}
	for _, item := range splitList(text) {
		var r place.Range
		if _, err := fmt.Sscanf(item, "%d-%d", &r.First, &r.Last); err != nil {
			return fmt.Errorf("invalid port range %q: %w", item, err)
		}
		*l = append(*l, r)
	}
	return nil
}

// splitList returns the items of a list of ranges or a set, in the notation of Mesos.
func splitList(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune("[]{}, ", r) })
}

// agentAttributes has the values of each attribute, as from convertAttributes.
type agentAttributes map[string][]string

// UnmarshalJSON reads tokens, because the master repeats the key of an attribute that has several values.
func (a *agentAttributes) UnmarshalJSON(data []byte) error {
	*a = agentAttributes{}
	decoder := json.NewDecoder(bytes.NewReader(data))
	if _, err := decoder.Token(); err != nil {
		return err
	}
	for decoder.More() {
		key, err := decoder.Token()
		if err != nil {
			return err
		}
		var value any
		if err := decoder.Decode(&value); err != nil {
			return err
		}
		name := fmt.Sprint(key)
		(*a)[name] = append((*a)[name], attributeValues(value)...)
	}
	return nil
}

func attributeValues(value any) []string {
	if number, ok := value.(float64); ok {
		return []string{strconv.FormatFloat(number, 'f', -1, 64)}
	}
	text := fmt.Sprint(value)
	if strings.HasPrefix(text, "[") || strings.HasPrefix(text, "{") {
		return splitList(text)
	}
	return []string{text}
}

// roleState is an element of /roles.
type roleState struct {
	Name  string `json:"name"`
	Quota struct {
		Limit    quantities `json:"limit"`
		Consumed quantities `json:"consumed"`
	} `json:"quota"`
}

// convertQuotas returns place.Inventory.Quotas for the given roles. Only a top-level role can have a quota, which
// then applies to its descendants too.
func convertQuotas(states []roleState, roles []string) (quotas []place.Quota, _ error) {
	for _, role := range roles {
		if role == "*" {
			return nil, nil
		}
		top, _, _ := strings.Cut(role, "/")
		i := slices.IndexFunc(states, func(s roleState) bool { return s.Name == top })
		if i < 0 { // the master lists each role that has a framework, and its ancestors
			return nil, fmt.Errorf("the master's /roles omits role %s; the scheduler's principal requires the permission view_roles for it", top)
		}
		limit := states[i].Quota.Limit.resources(place.NoLimit)
		if limit == place.NoLimit {
			return nil, nil
		}
		consumed := states[i].Quota.Consumed.resources(place.Resources{})
		quotas = append(quotas, place.Quota{Role: top, Limit: limit, Left: limit.Minus(consumed)})
	}
	return quotas, nil
}
