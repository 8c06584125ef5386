# Settings for dewar-executor. Flags and environment variables (DEWAR_…) take
# precedence; see man dewar-executor.yaml. The values shown are the defaults. To change one,
# uncomment its line.

### All tasks (Mesos and dewar run)

# DIRS: PATH for tasks
#path: /usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin

# DIR: directory containing task secrets
#secrets: /etc/dewar/secrets

# COMMAND: command to run with /bin/bash -c when a task fails, enters a crash loop or recovers
#notify-command: ""

# URL to POST to when a task fails, enters a crash loop or recovers
#notify-url: ""

# DURATION: maximum time for which health checks can be snoozed
#max-snooze: 24h

# enforce a task's ram and cpu_hard without showing them to runtimes such as the JVM
#hide-task-limits: false

### Defaults for Mesos tasks

# pass the executor's environment to task processes
#preserve-env: false

# USER: user that tasks run as (default: the job's role)
#execute-as-user: ""

# DURATION: minimum grace period for stopping a task; 3s for a Mesos command task
#stop-timeout: 60s

# DEST: where process output goes: file, console, both or none
#logger-destination: file

# MODE: standard or rotate; an explicit standard never trims logs to fit disk
#logger-mode: standard

# SIZE: maximum size of a log file in rotate mode
#logger-size: 100MB

# N: number of old log files to keep in rotate mode
#logger-backups: 5

### Service discovery in ZooKeeper

# HOST:PORT,…: ZooKeeper servers; if unset, tasks are not announced
#announcer-ensemble: ""

# PATH: root path of the ServerSets
#announcer-serverset-path: /aurora

# allow tasks to choose their own path with zk_path
#announcer-allow-custom-serverset-path: false

# NAME: host name to announce (default: --hostname)
#announcer-hostname: ""

# FILE: JSON file containing ZooKeeper credentials and ACLs
#announcer-zookeeper-auth-config: ""

# announce a task when it starts, as Aurora does, instead of when it is healthy
#announce-early: false

### Host

# NAME: host name used in templates (default: the agent's host name)
#hostname: ""

# DIR: directory containing dewar-shim (default: found relative to this program, or under /usr)
#libexec: ""

# use JSON instead of protobuf to talk to the agent, for debugging
#json: false
