package machine

import (
	"bytes"
	"fmt"
	"slices"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler"

	"github.com/dewarhq/dewar/local/minimesos/link"
)

// applyOperation applies an operation that reserves resources or changes volumes. Like Mesos, it
// does not wait for the agent, so later operations of the same ACCEPT can use the result.
func (m *Machine) applyOperation(ao *acceptedOffers, op *mesos.Offer_Operation) {
	c, problem := requester{ao.f.info.Principal, ao.role}.conversionFor(ao.a, op)
	switch {
	case problem != "":
		m.rejectOperation(ao.f, op, fmt.Sprintf("%s; on agent %s at slave(1)@%s:%d (%s)", problem, ao.a.id, ao.a.ip, ao.a.port, ao.a.info.Hostname))
	case !ao.remaining.contains(c.consumed):
		m.rejectOperation(ao.f, op, ao.remaining.format(ao.role)+" does not contain "+c.consumed.format(ao.role))
	default:
		ao.remaining = c.applyTo(ao.remaining)
		ao.converted = c.applyTo(ao.converted)
		if op.ID == nil && len(c.destroyed) == 0 {
			ao.a.total = c.applyTo(ao.a.total)
			ao.unsent = true
			return
		}
		m.flushOperations(ao)
		message := ao.a.convert(c)
		if op.ID != nil {
			message.Operation = &link.Operation{Framework: mesos.FrameworkID{Value: ao.f.id}, ID: *op.ID}
			ao.a.operations = append(ao.a.operations, *message.Operation)
		}
		m.send(ao.a, message)
	}
}

// flushOperations completes the operations that applyOperation has batched. An ACCEPT can have
// thousands, and each message to the agent has all of its reservations.
func (m *Machine) flushOperations(ao *acceptedOffers) {
	if ao.unsent {
		ao.unsent = false
		m.send(ao.a, ao.a.convert(conversion{}))
	}
}

// applyOperatorOperation applies an operator's operation, and rescinds the agent's offers if it
// requires their resources.
func (m *Machine) applyOperatorOperation(id mesos.AgentID, op *mesos.Offer_Operation) (int, string) {
	a := m.agents[id.Value]
	if a == nil || !a.registered {
		return statusBadRequest, "No agent found with specified ID"
	}
	c, problem := requester{}.conversionFor(a, op)
	if problem != "" {
		return statusBadRequest, "Invalid " + op.Type.String() + " operation: " + problem
	}
	m.rescindIfInsufficient(a, c.consumed)
	if !a.free.contains(c.consumed) {
		return statusConflict, "The agent's available resources do not contain " + c.consumed.format(mesos.DefaultRole)
	}
	m.send(a, a.convert(c))
	m.allocateSoon()
	return statusAccepted, ""
}

// convert applies a conversion to the agent's free resources, and returns the message that makes
// the agent store the result.
func (a *agent) convert(c conversion) link.Checkpoint {
	a.setTotal(c.applyTo(a.total))
	message := a.checkpoint()
	message.Destroyed = c.destroyed.resources("")
	return message
}

func (a *agent) checkpoint() link.Checkpoint {
	return link.Checkpoint{Reserved: a.total.filter(quantity.isReserved).resources("")}
}

func (a *agent) setTotal(total resourceSet) {
	a.total = total
	a.free = total.minus(a.used)
}

// recoverReservations takes the reservations, volumes and operations from a registering agent.
// Operations that did not reach it are undone, and reported as dropped.
func (m *Machine) recoverReservations(a *agent, r link.Register) {
	reserved := newResourceSet(r.Reserved)
	total := conversion{consumed: reserved.unreserved(), produced: reserved}.applyTo(newResourceSet(a.info.Resources))
	if !total.contains(a.total) || !a.total.contains(total) {
		m.rescind(func(o *offer) bool { return o.a == a })
		a.setTotal(total)
	}
	for _, op := range a.operations {
		applied := slices.ContainsFunc(r.Operations, func(other link.Operation) bool { return other.Framework == op.Framework && other.ID == op.ID })
		if op.UUID == nil && !applied {
			m.sendEvent(m.framework(op.Framework.Value), operationEvent(a.operationStatus(op.ID, mesos.OPERATION_DROPPED)))
		}
	}
	a.operations = slices.Clone(r.Operations)
}

// rejectOperation notifies the scheduler of a rejected operation, if that has an ID.
func (m *Machine) rejectOperation(f *framework, op *mesos.Offer_Operation, message string) {
	if op.ID != nil {
		m.sendEvent(f, operationEvent(mesos.OperationStatus{OperationID: op.ID, State: mesos.OPERATION_ERROR, Message: &message}))
	}
}

func (m *Machine) handleOperationFinished(a *agent, op link.Operation) {
	i := slices.IndexFunc(a.operations, func(known link.Operation) bool {
		return known.Framework == op.Framework && known.ID == op.ID && (known.UUID == nil || bytes.Equal(known.UUID, op.UUID))
	})
	if i >= 0 {
		a.operations[i] = op
	}
	if m.wasRemoved(op.Framework.Value) {
		m.acknowledgeOperation(a, op.UUID)
		return
	}
	status := a.operationStatus(op.ID, mesos.OPERATION_FINISHED)
	status.UUID = &mesos.UUID{Value: op.UUID}
	m.sendEvent(m.framework(op.Framework.Value), operationEvent(status))
}

func (m *Machine) acknowledgeOperation(a *agent, uuid []byte) {
	if a != nil && a.conn != 0 && len(uuid) > 0 {
		a.operations = slices.DeleteFunc(a.operations, func(op link.Operation) bool { return bytes.Equal(op.UUID, uuid) })
		m.send(a, link.AcknowledgeOperation{UUID: uuid})
	}
}

// reconcileOperations reports the states of the requested operations, or of all that the
// framework has not acknowledged.
func (m *Machine) reconcileOperations(f *framework, requested []scheduler.Call_ReconcileOperations_Operation) {
	var known []mesos.OperationStatus
	for _, a := range m.agentsByAge() {
		for _, op := range a.operations {
			state := mesos.OPERATION_FINISHED
			if op.UUID == nil {
				state = mesos.OPERATION_PENDING
			}
			if op.Framework.Value == f.id {
				known = append(known, a.operationStatus(op.ID, state))
			}
		}
	}
	if len(requested) == 0 {
		for _, status := range known {
			m.sendEvent(f, operationEvent(status))
		}
	}
	for _, op := range requested {
		if i := slices.IndexFunc(known, func(s mesos.OperationStatus) bool { return *s.OperationID == op.OperationID }); i >= 0 {
			m.sendEvent(f, operationEvent(known[i]))
		} else {
			m.sendEvent(f, operationEvent(m.unknownOperationStatus(op)))
		}
	}
}

func (m *Machine) unknownOperationStatus(op scheduler.Call_ReconcileOperations_Operation) mesos.OperationStatus {
	state, message := mesos.OPERATION_UNKNOWN, "Reconciliation: Operation is unknown"
	switch a, removed := m.agents[op.AgentID.GetValue()], m.absent[op.AgentID.GetValue()]; {
	case a != nil && !a.registered:
		state, message = mesos.OPERATION_RECOVERING, "Reconciliation: Agent is recovered but has not re-registered"
	case removed != nil && removed.gone:
		state, message = mesos.OPERATION_GONE_BY_OPERATOR, "Reconciliation: Agent marked gone by operator"
	case removed != nil:
		state, message = mesos.OPERATION_UNREACHABLE, "Reconciliation: Agent is unreachable"
	}
	return mesos.OperationStatus{OperationID: &op.OperationID, State: state, Message: &message, AgentID: op.AgentID}
}

func (a *agent) operationStatus(id mesos.OperationID, state mesos.OperationState) mesos.OperationStatus {
	return mesos.OperationStatus{OperationID: &id, State: state, AgentID: &mesos.AgentID{Value: a.id}}
}

func operationEvent(s mesos.OperationStatus) *scheduler.Event {
	return &scheduler.Event{Type: scheduler.Event_UPDATE_OPERATION_STATUS, UpdateOperationStatus: &scheduler.Event_UpdateOperationStatus{Status: s}}
}
