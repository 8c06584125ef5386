# Settings of dewar-observer. Its command line and its environment (DEWAR_…) take
# precedence; see man dewar-observer.yaml. These are the defaults: to change one, remove the
# # before its name.

# HOST:PORT to serve at
#listen: 127.0.0.1:1338

# file with the certificate that has signed those of the schedulers
#logs-authority: ""

# file with this machine's certificate for that, which is only for a server
#logs-cert: ""

# file with its key
#logs-key: ""

# HOST:PORT at which schedulers fetch logs for their pages, usually :1339 (default: none)
#logs-listen: ""

# work directory of the Mesos agent, whose tasks are shown, too
#mesos-root: /var/lib/mesos

# directory of the tasks (default of root: /var/lib/dewar/tasks)
#root: ""
