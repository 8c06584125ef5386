# Two services and a batch job on a cluster, where they survive host failures and
# failed updates. The demo adds a service whose database fails.
#
#   make run        or        dewar local --demo examples/jobs.yaml
#
# Requires only bash. With python3 the shop also serves HTTP;
# dewar job status demo/dev/shop shows its ports.
jobs:
  - name: shop
    role: demo
    environment: dev
    cluster: local
    service: true # an instance is replaced whenever it exits
    instances: 3
    task:
      resources: {cpu: 0.5, ram: 128MB, disk: 64MB}
      processes:
        - name: serve
          cmdline: |
            echo "instance {{task.instance}} sells flasks" >index.html
            command -v python3 >/dev/null || exec sleep infinity
            exec python3 -m http.server --bind 127.0.0.1 {{ports.http}}

  - name: clock
    role: demo
    environment: dev
    cluster: local
    service: true
    instances: 2
    constraints: {rack: "limit:1"} # at most one instance per rack
    task:
      resources: {cpu: 0.1, ram: 64MB, disk: 64MB}
      processes: [{name: tick, cmdline: "while sleep 1; do date; done"}]

  - name: count
    role: demo
    environment: dev
    cluster: local
    instances: 4
    max_task_failures: 3
    task:
      resources: {cpu: 0.1, ram: 64MB, disk: 64MB}
      processes: [{name: count, cmdline: "for n in {1..20}; do echo $n; sleep 1; done"}]
