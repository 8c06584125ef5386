# The examples in the field references. Each field shows its first value in this file.
jobs:
  - name: shop
    role: www
    environment: prod
    cluster: eu1
    contact: shop@example.org
    service: true
    instances: 6
    constraints: {host: "limit:1"}
    placement: pack
    metadata: {team: web}
    tier: preferred
    priority: 10
    shutdown_delay: 6s
    reschedule_after: 5m
    restart_budget: {max_unavailable: 25%, timeout: 2m}
    sla_policy: {percentage: 80}
    partition_policy: {delay_secs: 30}
    update_config: {batch_size: 2}
    task:
      name: shop
      user: www:adm
      cwd: /srv/shop
      umask: 027
      nice: 5
      oom_score_adj: 500
      no_new_privs: false
      rlimits: {nofile: 4096}
      env: {MODE: production}
      env_file: shop.env
      max_failures: 2
      max_concurrency: 4
      finalization_wait: 2m
      oom: group
      disk_action: warn
      keep_logs: [migrate]
      allow_users: [www-data]
      behaviors: [follow_redirects]
      resources: {cpu: 0.5, ram: 1GB}
      ports: {admin: 9000}
      announce: {primary_port: http}
      check: {shell: test -w .}
      notify: {url: "https://chat.example/hook", command: /srv/shop/page-oncall}
      artifacts:
        - url: https://repo.example/shop.tgz
          sha256: 5f70bf18a086007016e948b04aed3b82103a36bea41755b6cddfaf10ace3c6ef
          dest: app
          unpack: true
        - {url: "https://repo.example/tool", mode: 0755, sha256: 5f70bf18a086007016e948b04aed3b82103a36bea41755b6cddfaf10ace3c6ef}
      files:
        - {path: conf/shop.conf, content: "port={{ports.http}}", mode: 0600}
        - {path: conf/mail.tmpl, source: mail.tmpl, template: false}
      processes:
        - name: web
          cmdline: exec ./serve --port {{ports.http}}
          restart: always
          after: [migrate]
          min_duration: 2s
          backoff: {max: 5m, reset: 10m}
          ready_timeout: 2m
          env: {WORKERS: 4}
          env_file: [web.env, local.env]
          secrets: {DB_PASSWORD: shop-db}
          secret_files: {TLS_KEY: shop-key}
          user: shop
          resources: {ram: 256MB}
          stderr: stdout
          logger: {mode: rotate}
          stop_signal: QUIT
          stop_to: main
          stop_timeout: 30s
          pre_stop: {cmdline: ./drain}
          check: {tcp: {port: http}}
        - name: migrate
          argv: [./migrate, --all]
          max_failures: 3
          max_runtime: 10m
          leave: true
          env_file: {path: .env, format: dotenv, required: false}
          logger: {destination: both, mode: rotate, rotate: {log_size: 10MB, backups: 3}}
        - name: shipper
          cmdline: exec ./ship-logs
          ephemeral: true
          after: [{process: web, when: healthy, on_lost: restart}]
          pre_stop: {http: {port: admin, path: /drain, method: PUT}, timeout: 10s}
        - {name: upload, cmdline: ./upload-logs, final: true}
  - role: www
    environment: prod
    name: cache
    service: true
    sla_policy: {count: 2, duration: 1m}
    instances: 3
    partition_policy: {reschedule: true, keep: original}
    update_config:
      batch_sizes: [1, 5, 20]
      wait_for_batch_completion: true
      canary: 1
      auto_promote: true
      watch: 2m
      start_timeout: 5m
      max_failures: 1
      max_per_instance_failures: 2
      rollback_on_failure: false
      sla_aware: true
    task:
      image: redis:7
      publish: {db: 6379}
      storage: [{name: data, size: 10GB, path: /data, user: redis}]
      announce: {primary_port: db, portmap: {redis: db}, zk_path: /services/cache}
      rlimits: {nofile: {soft: 1024, hard: 4096}, stack: {soft: 8MB, hard: unlimited}}
      resources: {cpu: 2, cpu_hard: 4, cpuset: 0-3, ram: 2GB, ram_soft: 768MB, swap: 256MB, pids: 512, disk: 10GB, gpu: 1, io: {weight: 50, read: 100MB, write: 20MB}}
      isolation: {network: private}
      processes:
        - name: redis
          pid1: true
          stay_up: true
          restart: always
          pre_stop: {argv: [redis-cli, save]}
          checks:
            - name: ping
              role: startup
              argv: [redis-cli, ping]
              env: {LC_ALL: C}
              action: fail_task
              interval: 5s
              timeout: 2s
              initial_interval: 2m
              max_consecutive_failures: 5
              min_consecutive_successes: 2
              max_inconclusive: 20
              inconclusive_for: 10m
            - {name: pong, tcp: {port: db, send: "PING\r\n", expect: +PONG}}
  - role: www
    environment: prod
    name: api
    service: true
    sla_policy: {coordinator_url: "https://ops.example/drain", status_key: allowed}
    update_config: {overlap: true, autopause_after_batch: true, pulse_interval: 1m}
    task:
      resources: {cpu: 1, ram: 1GB}
      isolation:
        rootfs: /srv/debian.tar
        pid: private
        ipc: private
        shm: private
        tmp: private
        uts: private
        users: private
        hostname: api
        capabilities: [CAP_NET_BIND_SERVICE]
        seccomp: none
        read_only: [/etc]
        hidden: [/home]
        volumes: [{source: /srv/www, target: /var/www, read_only: true}]
      processes:
        - name: api
          cmdline: exec ./api {{ports.http}} {{ports.grpc}}
          checks:
            - {name: http, http: {port: http, path: /health}, capture: jstack $DEWAR_PID}
            - name: https
              http:
                host: 127.0.0.1
                port: http
                method: HEAD
                path: /alive
                headers: {Host: shop.example}
                expected_response_code: 204
                tls: {ca: /etc/ssl/shop-ca.pem, server_name: shop.example}
            - {name: socket, http: {socket: web.sock, expected_response: pong}}
            - {name: grpc, grpc: {port: grpc, service: shop.Cart, tls: {skip_verify: true}}}
            - {name: heartbeat, file: {path: heartbeat, max_age: 1m}}
            - {name: watchdog, notify: {max_age: 30s}}
  - role: www
    environment: prod
    name: report
    cron_schedule: 30 2 * * *
    cron_timezone: Europe/Berlin
    cron_collision_policy: skip
    misfire: skip
    max_task_failures: 3
    task:
      resources: {cpu: 1, ram: 1GB}
      processes: [{name: report, cmdline: /srv/shop/report}]
  - role: ops
    environment: prod
    name: exporter
    service: true
    everywhere: true
    task:
      resources: {cpu: 0.1, ram: 64MB}
      processes: [{name: exporter, cmdline: exec node_exporter}]
