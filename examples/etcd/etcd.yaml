# An etcd cluster of three members. README.md explains how to run and repair it.
jobs:
  - name: etcd
    role: etcd
    environment: prod
    service: true
    instances: 3
    constraints: {host: "limit:1"}

    # Restarts, drains and, because of sla_aware, updates stop a member only while the other
    # two have been ready for a while.
    sla_policy: {count: 2, duration: 10s}
    update_config: {sla_aware: true, watch: 10s}

    task:
      resources: {cpu: 0.5, ram: 512MB, disk: 256MB}
      storage: [{name: data, size: 2GB}]
      ports: {client: 2379, peer: 2380}
      files: [{path: member.sh, source: member.sh, template: false}]
      processes:
        - name: etcd
          restart: always
          cmdline: exec bash member.sh
          env:
            CLUSTER_SIZE: "3"
            JOB: etcd.prod.etcd.dewar.internal
            DIG_OPTIONS: "@127.0.0.1 -p 8053" # empty if the hosts resolve dewar.internal
            ETCD_NAME: "member{{task.instance}}"
            ETCD_DATA_DIR: "{{storage.data}}/etcd"
            ETCD_LISTEN_CLIENT_URLS: "http://{{task.address}}:{{ports.client}}"
            ETCD_ADVERTISE_CLIENT_URLS: "http://{{task.address}}:{{ports.client}}"
            ETCD_LISTEN_PEER_URLS: "http://{{task.address}}:{{ports.peer}}"
            ETCD_INITIAL_ADVERTISE_PEER_URLS: "http://{{task.address}}:{{ports.peer}}"
            ETCD_PRE_VOTE: "true"
          checks:
            # /health requires a quorum. As a liveness check, it would restart all members at once.
            - {role: readiness, http: {port: client, path: /health}, interval: 2s, timeout: 2s}
