# Settings of dewar-scheduler. Its command line and its environment (DEWAR_…) take
# precedence; see man dewar-scheduler.yaml. These are the defaults: to change one, remove the
# # before its name.

# address of the Mesos masters, or of the ZooKeeper in which they are elected: HOST:PORT,… or zk://HOST:PORT,…/mesos
#master: ""

# the master speaks https
#master-https: false

# file of certificates to verify the master with; without it every certificate is accepted
#master-authority: ""

# file with the principal and secret for Mesos, in the format of Mesos agents
#credential: ""

# name of the framework
#framework: dewar

# Mesos roles whose resources are used
#role: ["*"]

# how long tasks go on without a scheduler before Mesos ends them
#failover-timeout: 504h

# how long an offer is held for new tasks before other frameworks can have it
#min-offer-hold: 10s

# how long the master does not repeat a declined offer; a new waiting task ends that
#offer-filter: 5m

# let jobs without GPUs use agents with GPUs if no other agent fits
#share-gpu-agents: false

# path of dewar-shim on agents
#shim: /usr/libexec/dewar/dewar-shim

# path of dewar-executor on agents
#executor: /usr/bin/dewar-executor

# option for each executor, as --stop-timeout=30s; can be repeated
#executor-option: []

# NAME=VALUE for each executor; can be repeated
#executor-env: []

# user that executors run as
#executor-user: root

# work directory of agents, to find sandboxes; {host} is replaced by the agent's host
#mesos-root: /var/lib/mesos

# HOST:PORT where pages fetch the logs of an agent, with --cert and --authority; local: read them below --mesos-root
#observers: "{host}:1339"

# directory of the replicated log, which is the scheduler's whole state
#dir: /var/lib/dewar/scheduler

# name of this node among others (default: the host's)
#name: ""

# HOST:PORT to listen at for other nodes; without it this is the only node
#peers: ""

# HOST:PORT where the others reach this node (default: --peers)
#peers-advertise: ""

# HOST:PORT of other nodes, to join them with a new node
#join: []

# HOST:PORT of the API
#listen: 127.0.0.1:8081

# address where others reach the API (default: made of --listen)
#url: ""

# file of tokens with their roles; see dewar cluster token
#tokens: ""

# name of the cluster: jobs of others are refused
#cluster: ""

# path in the ZooKeeper of --master, or zk://HOST:PORT,…/PATH, at which Aurora's clients find the leader
#aurora-zk-path: ""

# how many instances a job may have
#most-instances: 4000

# HOST:PORT of coordinators that the sla_policy of jobs may name; others are not asked
#coordinators: []

# file with this node's certificate, for the API and for other nodes
#cert: ""

# file with its key
#key: ""

# file with the certificate that has signed those of all nodes
#authority: ""

# accept other machines without tokens and TLS
#insecure: false
