# Settings for dewar-scheduler. Flags and environment variables (DEWAR_…) take
# precedence; see man dewar-scheduler.yaml. The values shown are the defaults. To change one,
# uncomment its line.

# connect to ADDR: the Mesos masters (HOST:PORT,…) or their ZooKeeper ensemble (zk://HOST:PORT,…/mesos)
#master: ""

# connect to the master with HTTPS
#master-https: false

# verify the master with the CA certificates in FILE (default: those of the system)
#master-ca-file: ""

# read the Mesos principal and secret from FILE, in the format that Mesos agents use
#credential: ""

# register with Mesos as the framework NAME
#framework: dewar

# use the resources of the Mesos role ROLE; can be repeated
#role: ["*"]

# let tasks run for DURATION without a scheduler before Mesos kills them
#failover-timeout: 504h

# hold an unused offer for at least DURATION while tasks are pending
#min-offer-hold: 10s

# ask the master not to repeat a declined offer for DURATION, unless a new task is pending
#offer-filter: 5m

# allow jobs without GPUs on agents with GPUs if no other agent fits
#share-gpu-agents: false

# use the dewar-shim binary at PATH on the agents
#shim: /usr/libexec/dewar/dewar-shim

# use the dewar-executor binary at PATH on the agents
#executor: /usr/bin/dewar-executor

# pass FLAG to every executor, such as --stop-timeout=30s; can be repeated
#executor-option: []

# set an environment variable (NAME=VALUE) for every executor; can be repeated
#executor-env: []

# run executors as USER
#executor-user: root

# locate sandboxes in DIR, the agents' work directory; {host} is replaced with the agent's host name
#mesos-root: /var/lib/mesos

# fetch logs from the observers at ADDR (requires --cert and --ca-file); specify local to read the logs from --mesos-root
#observers: "{host}:1339"

# store the replicated log, which holds all of the scheduler's state, in DIR
#dir: /var/lib/dewar/scheduler

# identify this node as NAME, which must be unique (default: the host name)
#name: ""

# listen on ADDR for other scheduler nodes; if unset, this is the only node
#peers: ""

# advertise ADDR to other nodes (default: --peers)
#peers-advertise: ""

# join the cluster through the node at ADDR; can be repeated; three or more empty nodes that all list each other and themselves found one
#join: []

# multiply the Raft timeouts by N (1 to 10), for fewer needless elections on slow hosts and a slower failover
#raft-multiplier: 1

# do not upgrade the log beyond format N, so that the last release can still read it
#max-log-format: 12

# serve the API and the web UI on ADDR
#listen: 127.0.0.1:8081

# URL at which clients reach the API (default: derived from --listen)
#url: ""

# answer DNS queries for jobs on ADDR, over UDP and TCP and without authentication
#dns-listen: ""

# answer DNS queries for names in DOMAIN
#dns-domain: dewar.internal

# read the API tokens and their roles from FILE; see "dewar cluster token"; if unset, accept only the token in the file admin-token in --dir
#tokens: ""

# accept only jobs for the cluster NAME
#cluster: ""

# announce the leader to Aurora clients at PATH in ZooKeeper: a path in the ensemble of --master, or zk://HOST:PORT,…/PATH
#aurora-zk-path: ""

# allow at most N instances per job
#max-instances: 4000

# allow at most N instances in all jobs of a role
#max-role-instances: 200000

# allow at most N jobs per role
#max-role-jobs: 10000

# allow at most SIZE of current job configurations per role
#max-role-config-size: 64MB

# allow at most N open log, event and page streams per token
#max-token-streams: 1000

# allow calls to the sla_policy coordinator at ADDR; can be repeated
#coordinators: []

# read this node's TLS certificate, for the API and for other nodes, from FILE
#cert: ""

# read the private key for --cert from FILE
#key: ""

# verify other nodes and observers with the CA certificates in FILE
#ca-file: ""

# accept connections from other hosts without TLS; without --tokens, also make every client an admin
#insecure: false
