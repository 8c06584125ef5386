x-job: &job {role: www, environment: prod, instances: 3, service: true, task: {processes: [{name: p, cmdline: x}]}}
jobs:
  - {<<: *job, name: no-update-config, sla_policy: {count: 2}}
  - {<<: *job, name: implicit, sla_policy: {coordinator_url: "http://c"}, update_config: {batch_size: 2}}
  - {<<: *job, name: explicit, sla_policy: {coordinator_url: "http://c"}, update_config: {sla_aware: false}}
  - {<<: *job, name: overlap, update_config: {overlap: true}}
  - <<: *job
    name: fixed-port
    update_config: {overlap: true}
    task: {ports: {http: 80}, processes: [{name: p, cmdline: x}]}
  - {<<: *job, name: service, task: {processes: [{name: p, cmdline: x, restart: always}]}}
  - <<: *job
    name: batch
    service: false
    task:
      processes:
        - {name: forever, cmdline: x, restart: always}
        - {name: sidecar, cmdline: x, restart: always, ephemeral: true}
        - {name: retried, cmdline: x, restart: on-failure}
