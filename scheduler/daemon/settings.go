package daemon

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/dewarhq/dewar/internal/logging"
	"github.com/dewarhq/dewar/internal/mtls"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/program/config/flags"
	"github.com/dewarhq/dewar/scheduler/admintoken"
	"github.com/dewarhq/dewar/scheduler/api"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/dns"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/master"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/scheduler/store"
	"github.com/dewarhq/dewar/scheduler/thrift"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/jobs"
)

// settings holds the options, mostly as configurations of the packages that use them.
type settings struct {
	tls *mtls.Loader // nil without TLS

	store   store.Config
	master  master.Config
	service service.Config
	api     api.Config
	dns     dns.Config
	log     logging.Log

	credential      string // path of the credential file
	environment     []string
	mesosRoot       string
	observers       string
	cert, key       string
	caFile          string
	insecure        bool
	failoverTimeout durationFlag
	offerHold       durationFlag
	offerFilter     durationFlag
	shareGPUs       bool

	coordinators []string
	auroraPath   string
	announcer    thrift.Announcer

	coordinatorTransport http.RoundTripper // set only by Run
}

// durationFlag is a flag value for a duration in the format of task files.
type durationFlag task.Duration

func (f *durationFlag) Type() string   { return "duration" }
func (f *durationFlag) String() string { return task.Duration(*f).String() }

func (f *durationFlag) Set(text string) error {
	d, err := task.ParseDuration(text)
	*f = durationFlag(d)
	return err
}

// sizeFlag is a flag value for a size in the format of task files.
type sizeFlag task.Size

func (f *sizeFlag) Type() string   { return "size" }
func (f *sizeFlag) String() string { return task.Size(*f).String() }

func (f *sizeFlag) Set(text string) error {
	size, err := task.ParseSize(text)
	*f = sizeFlag(size)
	return err
}

// addFlags defines all options, in the order of the help.
func (s *settings) addFlags(f *pflag.FlagSet) {
	f.StringVar(&s.master.Masters, "master", "", "connect to `ADDR`: the Mesos masters (HOST:PORT,…) or their ZooKeeper ensemble (zk://HOST:PORT,…/mesos)")
	f.BoolVar(&s.master.Secure, "master-https", false, "connect to the master with HTTPS")
	f.StringVar(&s.master.TLS.CAPath, "master-ca-file", "", "verify the master with the CA certificates in `FILE` (default: those of the system)")
	f.StringVar(&s.credential, "credential", "", "read the Mesos principal and secret from `FILE`, in the format that Mesos agents use")
	f.StringVar(&s.master.Name, "framework", "dewar", "register with Mesos as the framework `NAME`")
	f.StringSliceVar(&s.master.Roles, "role", []string{"*"}, "use the resources of the Mesos role `ROLE`; can be repeated")
	s.failoverTimeout = durationFlag(21 * 24 * time.Hour)
	f.Var(&s.failoverTimeout, "failover-timeout", "let tasks run for `DURATION` without a scheduler before Mesos kills them")
	s.offerHold, s.offerFilter = durationFlag(place.DefaultHold), durationFlag(place.DefaultFilter)
	f.Var(&s.offerHold, "min-offer-hold", "hold an unused offer for at least `DURATION` while tasks are pending")
	f.Var(&s.offerFilter, "offer-filter", "ask the master not to repeat a declined offer for `DURATION`, unless a new task is pending")
	f.BoolVar(&s.shareGPUs, "share-gpu-agents", false, "allow jobs without GPUs on agents with GPUs if no other agent fits")

	f.StringVar(&s.master.Executor.Shim, "shim", "/usr/libexec/dewar/dewar-shim", "use the dewar-shim binary at `PATH` on the agents")
	f.StringVar(&s.master.Executor.Program, "executor", "/usr/bin/dewar-executor", "use the dewar-executor binary at `PATH` on the agents")
	f.StringArrayVar(&s.master.Executor.Arguments, "executor-option", nil, "pass `FLAG` to every executor, such as --stop-timeout=30s; can be repeated")
	f.StringArrayVar(&s.environment, "executor-env", nil, "set an environment variable (`NAME=VALUE`) for every executor; can be repeated")
	f.StringVar(&s.master.User, "executor-user", "root", "run executors as `USER`")
	f.StringVar(&s.mesosRoot, "mesos-root", "/var/lib/mesos", "locate sandboxes in `DIR`, the agents' work directory; {host} is replaced with the agent's host name")
	f.StringVar(&s.observers, "observers", "{host}:1339", "fetch logs from the observers at `ADDR` (requires --cert and --ca-file); specify local to read the logs from --mesos-root")

	f.StringVar(&s.store.Dir, "dir", admintoken.DefaultDir, "store the replicated log, which holds all of the scheduler's state, in `DIR`")
	f.StringVar(&s.store.Name, "name", "", "identify this node as `NAME`, which must be unique (default: the host name)")
	f.StringVar(&s.store.Bind, "peers", "", "listen on `ADDR` for other scheduler nodes; if unset, this is the only node")
	f.StringVar(&s.store.Advertise, "peers-advertise", "", "advertise `ADDR` to other nodes (default: --peers)")
	f.StringSliceVar(&s.store.Join, "join", nil, "join the cluster through the node at `ADDR`; can be repeated; three or more empty nodes that all list each other and themselves found one")
	f.IntVar(&s.store.RaftMultiplier, "raft-multiplier", 1, "multiply the Raft timeouts by `N` (1 to 10), for fewer needless elections on slow hosts and a slower failover")
	f.IntVar(&s.store.MaxFormat, "max-log-format", fsm.Format, "do not upgrade the log beyond format `N`, so that the last release can still read it")

	f.StringVar(&s.api.Listen, "listen", api.DefaultListen, "serve the API and the web UI on `ADDR`")
	f.StringVar(&s.store.URL, "url", "", "`URL` at which clients reach the API (default: derived from --listen)")
	f.StringVar(&s.dns.Listen, "dns-listen", "", "answer DNS queries for jobs on `ADDR`, over UDP and TCP and without authentication")
	f.StringVar(&s.dns.Domain, "dns-domain", dns.DefaultDomain, "answer DNS queries for names in `DOMAIN`")
	f.StringVar(&s.service.Tokens, "tokens", "", "read the API tokens and their roles from `FILE`; see \"dewar cluster token\"; if unset, accept only the token in the file admin-token in --dir")
	f.StringVar(&s.service.Cluster, "cluster", "", "accept only jobs for the cluster `NAME`")
	f.StringVar(&s.auroraPath, "aurora-zk-path", "", "announce the leader to Aurora clients at `PATH` in ZooKeeper: a path in the ensemble of --master, or zk://HOST:PORT,…/PATH")
	f.IntVar(&s.service.MaxInstances, "max-instances", service.DefaultMaxInstances, "allow at most `N` instances per job")
	s.service.RoleLimits = service.DefaultRoleLimits()
	limits := &s.service.RoleLimits
	f.IntVar(&limits.Instances, "max-role-instances", limits.Instances, "allow at most `N` instances in all jobs of a role")
	f.IntVar(&limits.Jobs, "max-role-jobs", limits.Jobs, "allow at most `N` jobs per role")
	f.Var((*sizeFlag)(&limits.ConfigSize), "max-role-config-size", "allow at most `SIZE` of current job configurations per role")
	f.IntVar(&s.service.MaxStreams, "max-token-streams", service.DefaultMaxStreams, "allow at most `N` open log, event and page streams per token")

	f.StringSliceVar(&s.coordinators, "coordinators", nil, "allow calls to the sla_policy coordinator at `ADDR`; can be repeated")

	f.StringVar(&s.cert, "cert", "", "read this node's TLS certificate, for the API and for other nodes, from `FILE`")
	f.StringVar(&s.key, "key", "", "read the private key for --cert from `FILE`")
	f.StringVar(&s.caFile, "ca-file", "", "verify other nodes and observers with the CA certificates in `FILE`")
	f.BoolVar(&s.insecure, "insecure", false, "accept connections from other hosts without TLS; without --tokens, also make every client an admin")
	s.log.AddFlags(f)
	flags.AddFile(f, "/etc/dewar/scheduler.yaml")
}

// complete derives further settings from the options, and returns all validation errors.
func (s *settings) complete() error {
	var errs []error
	// Whoever controls reverse DNS could choose a name for which a public CA gives them a certificate.
	s.master.TLS.ReverseDNS = s.master.TLS.CAPath != ""
	s.master.TLS.CASetting = "master-ca-file"
	s.tls = s.newTLSLoader()
	s.master.TLS.Loader = s.tls
	s.api.TLS = s.tls
	s.store.TLS = s.tls
	s.api.Insecure = s.insecure
	s.store.Insecure = s.insecure
	s.master.FailoverTimeout = time.Duration(s.failoverTimeout)
	s.service.Directory = s.sandboxDir
	s.api.FormatJob = func(j *v1.JobStatus) string { return jobs.Status(j, time.Now()) }
	s.store.URL = cmp.Or(s.store.URL, s.defaultURL())
	if u, err := url.Parse(s.store.URL); err == nil && u.User != nil { // every client and Mesos see this URL
		u.User = nil
		s.store.URL = u.String()
	}
	s.master.WebURL = s.store.URL
	s.master.Hostname, _ = os.Hostname() // only for display, so an error does not matter
	s.master.Executor.Environment = map[string]string{}
	for _, v := range s.environment {
		name, value, ok := strings.Cut(v, "=")
		if !ok || name == "" {
			errs = append(errs, fmt.Errorf("invalid --executor-env %s: expected NAME=VALUE", task.Quote(v)))
		}
		s.master.Executor.Environment[name] = value
	}
	if s.credential != "" {
		var err error
		s.master.Principal, s.master.Secret, err = readCredential(s.credential)
		errs = append(errs, err)
	}
	if _, _, err := net.SplitHostPort(s.observers); err != nil && s.observers != localLogs {
		errs = append(errs, fmt.Errorf("invalid --observers %s: expected HOST:PORT (example: {host}:1339) or local", task.Quote(s.observers)))
	}
	if s.auroraPath != "" {
		var err error
		s.announcer, err = thrift.NewAnnouncer(s.auroraPath, s.master.Masters, s.store.URL)
		errs = append(errs, err)
	}
	errs = append(errs, s.service.Validate())
	_, err := master.Open(s.master)
	return errors.Join(append(errs, err, s.store.Validate(), s.dns.Validate(), s.api.Validate(s.service.Tokens != ""))...)
}

// nodeAttr returns the field that tells the JSON lines of this node from those of others.
func (s *settings) nodeAttr() slog.Attr {
	host, _ := os.Hostname() // the store reports an error
	return slog.String("node", cmp.Or(s.store.Name, host))
}

// defaultURL returns the URL at which clients can reach the API, derived from --listen.
func (s *settings) defaultURL() string {
	host, port, err := net.SplitHostPort(s.api.Listen)
	if ip := net.ParseIP(host); err == nil && (host == "" || ip != nil && ip.IsUnspecified()) {
		host, _ = os.Hostname()
	}
	scheme := "http"
	if s.cert != "" {
		scheme = "https"
	}
	return scheme + "://" + net.JoinHostPort(host, port)
}

// sandboxDir returns the working directory of a task's processes on its host.
func (s *settings) sandboxDir(framework string, t *fsm.Task) string {
	root := strings.ReplaceAll(s.mesosRoot, "{host}", t.Host)
	return task.Dir(filepath.Join(root, "slaves", t.Agent, "frameworks", framework, "executors", t.ExecutorID(), "runs/latest")).Sandbox()
}

// placeConfig returns the configuration for the use of offers.
func (s *settings) placeConfig() place.Config {
	return place.Config{Hold: max(1, time.Duration(s.offerHold)), Filter: max(1, time.Duration(s.offerFilter)), ShareGPUs: s.shareGPUs}
}

// readCredential reads a file in the format of mesos-agent's --credential: JSON, or
// two words.
func readCredential(path string) (principal, secret string, err error) {
	text, err := safefile.ReadText(path)
	if err != nil {
		return "", "", fmt.Errorf("read the Mesos credential: %w", err)
	}
	var c struct{ Principal, Secret string }
	if strings.IndexAny(strings.TrimSpace(text), `{["`) == 0 {
		err = json.Unmarshal([]byte(text), &c)
	} else if words := strings.Fields(text); len(words) == 2 {
		c.Principal = words[0]
		c.Secret = words[1]
	}
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok { // its message may quote a part of the secret
		return "", "", fmt.Errorf("invalid Mesos credential in %s: JSON syntax error at byte %d", path, syntax.Offset)
	}
	if err == nil && c.Principal != "" {
		return c.Principal, c.Secret, nil
	}
	return "", "", fmt.Errorf(`invalid Mesos credential in %s: expected a principal and a secret, or {"principal": "…", "secret": "…"}`, path)
}

// isLocalRoot reports whether this is a local cluster that runs every task as root.
func (s *settings) isLocalRoot() bool {
	return s.observers == localLogs && slices.Contains(s.master.Executor.Arguments, "--execute-as-user=root")
}
