# The workloads of the comparisons. Each process saves its surroundings with the command DESCRIBE, and then
# records its name, version and pid in the file STARTS. With the version "broken", the migration and the
# first step of each service fail.
jobs:
  - name: migrate
    role: www
    environment: batch
    task:
      name: migrate
      resources: &small {cpu: 0.1, ram: 64MB, disk: 16MB}
      processes:
        - name: migrate
          cmdline: DESCRIBE; echo migrate@{{version}} $$ >>STARTS; test {{version}} != broken
  - name: web
    role: www
    environment: prod
    service: true
    instances: 2
    update_config: {watch: 100ms}
    task:
      name: web
      resources: *small
      processes:
        - name: prepare
          cmdline: test {{version}} != broken
        - name: server
          cmdline: trap '' HUP; DESCRIBE; echo web/{{mesos.instance}}@{{version}} $$ >>STARTS; exec sleep 1000
          after: [prepare]
          restart: always
  - name: api
    role: www
    environment: prod
    service: true
    update_config: {watch: 100ms}
    task:
      name: api
      resources: *small
      processes:
        - name: prepare
          cmdline: test {{version}} != broken
        - name: server
          cmdline: trap '' HUP; DESCRIBE; echo api/{{mesos.instance}}@{{version}} $$ >>STARTS; exec sleep 1000
          after: [prepare]
          restart: always
  - name: report
    role: www
    environment: batch
    cron_schedule: 0 0 29 2 *
    task:
      name: report
      resources: *small
      processes:
        - name: report
          cmdline: DESCRIBE; echo report@{{version}} $$ >>STARTS
