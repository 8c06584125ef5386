package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/dewarhq/dewar/internal/cli/jobs"
	"github.com/dewarhq/dewar/internal/config/flags"
	"github.com/dewarhq/dewar/scheduler/api"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/aurora"
	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/scheduler/master"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/scheduler/store"
	"github.com/dewarhq/dewar/task"
)

// settings holds the options, mostly as configurations of the packages that use them.
type settings struct {
	store  store.Config
	master master.Config
	api    api.Config

	credential  string // a file
	environment []string
	mesosRoot   string
	observers   string
	cert, key   string
	authority   string
	insecure    bool
	outlived    length
	hold        length
	filter      length
	shareGPUs   bool

	coordinators []string
	auroraPath   string
	announcer    aurora.Announcer
}

// length is a flag for a duration in the format of task files.
type length task.Duration

func (l *length) Type() string   { return "duration" }
func (l *length) String() string { return task.Duration(*l).String() }

func (l *length) Set(text string) error {
	d, err := task.ParseDuration(text)
	*l = length(d)
	return err
}

// flags defines all options, in the order of the help.
func (s *settings) flags(f *pflag.FlagSet) {
	f.StringVar(&s.master.Masters, "master", "", "`address` of the Mesos masters, or of the ZooKeeper in which they are elected: HOST:PORT,… or zk://HOST:PORT,…/mesos")
	f.BoolVar(&s.master.Secure, "master-https", false, "the master speaks https")
	f.StringVar(&s.master.TLS.Authority, "master-authority", "", "`file` of certificates to verify the master with; without it every certificate is accepted")
	f.StringVar(&s.credential, "credential", "", "`file` with the principal and secret for Mesos, in the format of Mesos agents")
	f.StringVar(&s.master.Name, "framework", "dewar", "`name` of the framework")
	f.StringSliceVar(&s.master.Roles, "role", []string{"*"}, "Mesos `role`s whose resources are used")
	s.outlived = length(21 * 24 * time.Hour)
	f.Var(&s.outlived, "failover-timeout", "how `long` tasks go on without a scheduler before Mesos ends them")
	s.hold, s.filter = length(place.DefaultHold), length(place.DefaultFilter)
	f.Var(&s.hold, "min-offer-hold", "how `long` an offer is held for new tasks before other frameworks can have it")
	f.Var(&s.filter, "offer-filter", "how `long` the master does not repeat a declined offer; a new waiting task ends that")
	f.BoolVar(&s.shareGPUs, "share-gpu-agents", false, "let jobs without GPUs use agents with GPUs if no other agent fits")

	f.StringVar(&s.master.Executor.Shim, "shim", "/usr/libexec/dewar/dewar-shim", "`path` of dewar-shim on agents")
	f.StringVar(&s.master.Executor.Program, "executor", "/usr/bin/dewar-executor", "`path` of dewar-executor on agents")
	f.StringArrayVar(&s.master.Executor.Arguments, "executor-option", nil, "`option` for each executor, as --stop-timeout=30s; can be repeated")
	f.StringArrayVar(&s.environment, "executor-env", nil, "`NAME=VALUE` for each executor; can be repeated")
	f.StringVar(&s.master.User, "executor-user", "root", "`user` that executors run as")
	f.StringVar(&s.mesosRoot, "mesos-root", "/var/lib/mesos", "work `directory` of agents, to find sandboxes; {host} is replaced by the agent's host")
	f.StringVar(&s.observers, "observers", "{host}:1339", "`HOST:PORT` where pages fetch the logs of an agent, with --cert and --authority; local: read them below --mesos-root")

	f.StringVar(&s.store.Dir, "dir", "/var/lib/dewar/scheduler", "`directory` of the replicated log, which is the scheduler's whole state")
	f.StringVar(&s.store.Name, "name", "", "`name` of this node among others (default: the host's)")
	f.StringVar(&s.store.Bind, "peers", "", "`HOST:PORT` to listen at for other nodes; without it this is the only node")
	f.StringVar(&s.store.Advertise, "peers-advertise", "", "`HOST:PORT` where the others reach this node (default: --peers)")
	f.StringSliceVar(&s.store.Join, "join", nil, "`HOST:PORT` of other nodes, to join them with a new node")

	f.StringVar(&s.api.Listen, "listen", api.DefaultListen, "`HOST:PORT` of the API")
	f.StringVar(&s.store.URL, "url", "", "`address` where others reach the API (default: made of --listen)")
	f.StringVar(&s.api.Tokens, "tokens", "", "`file` of tokens with their roles; see dewar cluster token")
	f.StringVar(&s.api.Cluster, "cluster", "", "`name` of the cluster: jobs of others are refused")
	f.StringVar(&s.auroraPath, "aurora-zk-path", "", "`path` in the ZooKeeper of --master, or zk://HOST:PORT,…/PATH, at which Aurora's clients find the leader")
	f.IntVar(&s.api.Instances, "most-instances", 4000, "how `many` instances a job may have")

	f.StringSliceVar(&s.coordinators, "coordinators", nil, "`HOST:PORT` of coordinators that the sla_policy of jobs may name; others are not asked")

	f.StringVar(&s.cert, "cert", "", "`file` with this node's certificate, for the API and for other nodes")
	f.StringVar(&s.key, "key", "", "`file` with its key")
	f.StringVar(&s.authority, "authority", "", "`file` with the certificate that has signed those of all nodes")
	f.BoolVar(&s.insecure, "insecure", false, "accept other machines without tokens and TLS")
	flags.AddFile(f, "/etc/dewar/scheduler.yaml")
}

// complete derives further settings from the options and returns all faults.
func (s *settings) complete() error {
	var faults []error
	s.master.TLS.Verify = s.master.TLS.Authority != ""
	s.master.TLS.Cert, s.master.TLS.Key = s.cert, s.key
	s.api.Cert, s.api.Key, s.api.Insecure = s.cert, s.key, s.insecure
	if s.store.Insecure = s.insecure; s.store.Bind != "" && s.authority != "" {
		s.store.TLS = store.TLS{Cert: s.cert, Key: s.key, Authority: s.authority}
	}
	s.api.Version = version
	s.master.FailoverTimeout = time.Duration(s.outlived)
	s.api.Directory = s.directory
	s.api.Page = func(j *v1.JobStatus) string { return jobs.Status(j, time.Now()) }
	s.store.URL = cmp.Or(s.store.URL, s.reachable())
	s.master.WebURL = s.store.URL
	s.master.Hostname, _ = os.Hostname() // only shown to people, so an error does not matter
	s.master.Executor.Environment = map[string]string{}
	for _, v := range s.environment {
		name, value, ok := strings.Cut(v, "=")
		if !ok || name == "" {
			faults = append(faults, fmt.Errorf("--executor-env is %s: it is NAME=VALUE", task.Quote(v)))
		}
		s.master.Executor.Environment[name] = value
	}
	if s.credential != "" {
		var err error
		s.master.Principal, s.master.Secret, err = readCredential(s.credential)
		faults = append(faults, err)
	}
	if _, _, err := net.SplitHostPort(s.observers); err != nil && s.observers != localLogs {
		faults = append(faults, fmt.Errorf("--observers is %s: it is HOST:PORT, as {host}:1339, or local", task.Quote(s.observers)))
	}
	if s.auroraPath != "" {
		var err error
		s.announcer, err = aurora.NewAnnouncer(s.auroraPath, s.master.Masters, s.store.URL)
		faults = append(faults, err)
	}
	_, err := master.Open(s.master)
	return errors.Join(append(faults, err, s.store.Check(), s.api.Check())...)
}

// reachable returns the address at which others can reach the API.
func (s *settings) reachable() string {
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

// directory returns the working directory of a task's processes on its host.
func (s *settings) directory(framework string, t *core.Task) string {
	root := strings.ReplaceAll(s.mesosRoot, "{host}", t.Host)
	return task.Dir(filepath.Join(root, "slaves", t.Agent, "frameworks", framework, "executors", t.ID, "runs/latest")).Sandbox()
}

// placing returns the configuration for the use of offers.
func (s *settings) placing() place.Config {
	return place.Config{Hold: max(1, time.Duration(s.hold)), Filter: max(1, time.Duration(s.filter)), ShareGPUs: s.shareGPUs}
}

// readCredential reads a file in the format of mesos-agent's --credential: JSON, or
// two words.
func readCredential(path string) (principal, secret string, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return "", "", fmt.Errorf("read the credential for Mesos: %w", err)
	}
	var c struct{ Principal, Secret string }
	if err := json.Unmarshal(text, &c); err == nil && c.Principal != "" {
		return c.Principal, c.Secret, nil
	}
	if words := strings.Fields(string(text)); len(words) == 2 {
		return words[0], words[1], nil
	}
	return "", "", fmt.Errorf(`read the credential for Mesos: %s is to have a principal and a secret, or {"principal": "…", "secret": "…"}`, path)
}
