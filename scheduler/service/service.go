package service

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"

	"github.com/dewarhq/dewar/internal/keyed"
	"github.com/dewarhq/dewar/internal/logging"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/joblogs"
	"github.com/dewarhq/dewar/scheduler/leader"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/scheduler/store"
	"github.com/dewarhq/dewar/task"
)

// DefaultMaxInstances is the default of Config.MaxInstances.
const DefaultMaxInstances = 4000

// Config configures a Service. Only Store is required.
type Config struct {
	Store   *store.Store
	Version string // version of this program

	Tokens       string     // path of the token file; if it and AdminToken are "", authentication is disabled
	Cluster      string     // name of this cluster; jobs for another one are rejected; "" accepts any name
	MaxInstances int        // maximum number of instances of a job; default DefaultMaxInstances
	MaxStreams   int        // maximum number of open streams of a token; default DefaultMaxStreams
	RoleLimits   RoleLimits // a zero field has its value from DefaultRoleLimits

	// AdminToken is the only valid token if there is no token file. Clients read it from AdminTokenPath.
	AdminToken     string
	AdminTokenPath string

	// LocalRoot is set in a local cluster that runs every task as root, whatever its role.
	LocalRoot bool

	// CanReserve is set if the scheduler has a Mesos role. Otherwise jobs with storage are rejected.
	CanReserve bool

	// Loop provides data that only the leader's scheduling loop has.
	Loop Loop

	// Directory returns the path of a task's sandbox on its host; nil if unknown.
	Directory func(framework string, t *fsm.Task) string

	// DNSName returns the domain name of a job, or ""; may be nil.
	DNSName func(fsm.Key) string

	// Observers reads the logs of tasks on agents; nil if that is not configured.
	Observers joblogs.Observers

	// Usage measures tasks on agents; nil if that is not configured.
	Usage UsageReader

	// Volumes measures volumes on agents; nil if that is not configured.
	Volumes VolumeReader

	// Explainer explains tasks on agents; nil if that is not configured.
	Explainer TaskExplainer

	// Quoter quotes the logs of tasks on agents; nil if that is not configured.
	Quoter TaskQuoter

	// Secrets finds outdated secrets on agents; nil if that is not configured.
	Secrets SecretsChecker

	// Overviews reads the processes of tasks on agents; nil if that is not configured.
	Overviews OverviewReader

	Log *slog.Logger // may be nil
}

// Validate returns an error if a limit is invalid.
func (c *Config) Validate() error {
	if l := c.RoleLimits; min(c.MaxStreams, l.Instances, l.Jobs) < 0 || l.ConfigSize < 0 {
		return errors.New("--max-token-streams, --max-role-instances, --max-role-jobs and --max-role-config-size must not be negative")
	}
	return nil
}

// Loop holds callbacks into the scheduling loop. Each may be nil. On a follower they return
// store.ErrNotLeading.
type Loop struct {
	Session func() error                                           // nil if there is a session with the Mesos master
	Master  func() string                                          // returns the address of that master, or ""
	Vetoes  func(context.Context, *fsm.Task) (place.Vetoes, error) // explains why a pending task cannot be placed
	Offers  func(context.Context) ([]place.Offer, error)           // returns the outstanding offers
	Free    func() []place.Free                                    // returns the capacity that agents last offered
	Agents  func() []leader.KnownAgent                             // returns the agents that have made offers, including idle ones
	Hosts   func() map[string]string                               // returns a new map with only the host names of those agents, by ID

	// Warnings returns the problems that an operator must solve.
	Warnings func() []v1.Cause

	// Unplaceable returns why no known host could ever take a task of a job, or "".
	Unplaceable func(*task.Job) string

	// HoldReason returns what the next task of a held instance lacks, or "".
	HoldReason func(fsm.Slot) string

	// Reconcile starts a reconciliation of all tasks.
	Reconcile func() error

	// Survey requests the offers of idle agents, and returns the agents that the master lists. It fails without a
	// session with the master.
	Survey func() ([]place.Agent, error)

	// KeepAlive renews the lease of a one-off job.
	KeepAlive func(fsm.Key)

	// WaitCauses returns, by task ID, why the replacement of a job's tasks is blocked, or why its pending
	// tasks may not preempt others.
	WaitCauses func(fsm.Key) (map[string]v1.Cause, error)
}

// Service implements the scheduler's operations. It is safe for concurrent use.
type Service struct {
	config    Config
	store     *store.Store
	node      *Node
	tokens    tokenSource    // nil disables authentication
	logRelay  *joblogs.Relay // nil without Config.Observers
	backupMu  sync.Mutex     // locked while a backup is saved
	restoreMu sync.Mutex     // locked while a backup is restored

	usageSlots chan struct{} // semaphore that limits the requests of Usage and Inspect
	streams    keyed.Semaphore[tokenID]

	growingRoles keyed.Semaphore[string] // see admit
	configSizes  sync.Map                // by role, the last result of measureConfigs
}

// New returns a Service. It fails if the token file cannot be loaded.
func New(c Config) (*Service, error) {
	c.MaxInstances = cmp.Or(c.MaxInstances, DefaultMaxInstances)
	c.MaxStreams = cmp.Or(c.MaxStreams, DefaultMaxStreams)
	limits, defaults := &c.RoleLimits, DefaultRoleLimits()
	limits.Instances = cmp.Or(limits.Instances, defaults.Instances)
	limits.Jobs = cmp.Or(limits.Jobs, defaults.Jobs)
	limits.ConfigSize = cmp.Or(limits.ConfigSize, defaults.ConfigSize)
	c.Log = logging.OrDiscard(c.Log)
	s := &Service{config: c, store: c.Store, node: &Node{store: c.Store, session: c.Loop.Session}}
	s.usageSlots = make(chan struct{}, maxUsageRequests)
	if c.Observers != nil {
		s.logRelay = joblogs.NewRelay(c.Observers)
	}
	if c.Tokens != "" {
		s.tokens = &tokenFile{path: c.Tokens, log: c.Log}
		if _, err := s.tokens.load(); err != nil {
			return nil, err
		}
	} else if c.AdminToken != "" {
		s.tokens = newAdminTable(c.AdminToken)
	}
	return s, nil
}

// Node returns the status of this scheduler node.
func (s *Service) Node() *Node { return s.node }

// ClusterName returns Config.Cluster.
func (s *Service) ClusterName() string { return s.config.Cluster }

// RequiresTokens reports whether authentication is enabled.
func (s *Service) RequiresTokens() bool { return s.tokens != nil }
