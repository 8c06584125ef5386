// Package faults decides which faults are injected into messages at one place: the calls of
// a server, its events, or one direction of the connection between master and agent.
//
// Rules.Match gets the type of a message, and returns the Injection for it. Deliberately
// absent: the fault itself, which the code that transports the message has to carry out.
package faults

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

// Fault is a kind of fault.
type Fault int

const (
	None     Fault = iota
	Drop           // the message is lost; a call gets no answer, and its connection is closed
	Delay          // the message and all later ones are delayed
	Hold           // the same, until the rule is healed
	Twice          // the message arrives twice
	Cut            // the message is lost, and its stream is closed
	Answer         // a call is answered with Status, and not carried out
	NoAnswer       // a call is carried out, but its connection is closed without an answer
)

// Rule selects messages, and says which fault they get.
type Rule struct {
	Message string  // type of the message, such as "KILL", or "Ping" between master and agent; "" means all
	Next    int     // number of messages after which the rule expires; 0 means that it never does
	Chance  float64 // probability for each message, from 0 to 1; 0 means every message

	Do     Fault
	For    time.Duration // for Delay
	Status int           // for Answer: the HTTP status
}

// Injection is the fault for one message.
type Injection struct {
	Do     Fault
	Status int             // for Answer: the HTTP status
	Until  context.Context // for Delay and Hold: the message waits until this context is done
}

// Rules are the rules for one place. The zero value has none.
type Rules struct {
	mu     sync.Mutex
	rules  []*active
	random *rand.Rand
}

type active struct {
	Rule
	left   int
	healed context.Context
}

// Seed sets the seed of the random decisions, which makes them repeatable. The default is
// 0.
func (r *Rules) Seed(seed uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.random = rand.New(rand.NewPCG(seed, 0))
}

// Add adds a rule. If several rules match a message, the oldest one applies.
func (r *Rules) Add(rule Rule) (heal func()) {
	healed, cancel := context.WithCancel(context.Background())
	a := &active{rule, rule.Next, healed}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.rules = append(r.rules, a)
	return func() {
		r.mu.Lock()
		r.remove(a)
		r.mu.Unlock()
		cancel()
	}
}

// Any reports whether there is a rule.
func (r *Rules) Any() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.rules) > 0
}

// Match returns the fault for a message that is being delivered.
func (r *Rules) Match(message string) Injection {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, a := range r.rules {
		if a.Message != "" && a.Message != message || !r.lot(a.Chance) {
			continue
		}
		if a.left--; a.left == 0 {
			r.remove(a)
		}
		return a.injection()
	}
	return Injection{}
}

func (r *Rules) lot(chance float64) bool {
	if chance == 0 {
		return true
	}
	if r.random == nil {
		r.random = rand.New(rand.NewPCG(0, 0))
	}
	return r.random.Float64() < chance
}

func (r *Rules) remove(a *active) {
	r.rules = slices.DeleteFunc(r.rules, func(b *active) bool { return a == b })
}

func (a *active) injection() Injection {
	b := Injection{Do: a.Do, Status: a.Status}
	switch a.Do {
	case Hold:
		b.Until = a.healed
	case Delay:
		until, done := context.WithCancel(context.Background())
		time.AfterFunc(a.For, done)
		b.Until = until
	}
	return b
}
