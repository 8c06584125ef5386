# The jobs of TestBrowserShowsCause, which replaces the words in capitals.
jobs:
  - role: ROLE
    environment: test
    name: hung
    cluster: here
    service: true
    task:
      resources: {cpu: 0.1, ram: 128MB, disk: 64MB}
      finalization_wait: 11m
      processes:
        - name: web
          cmdline: exec python3 SERVER --port {{ports.http}}
          restart: always
          stop_signal: WINCH # ignored, so the server is being stopped throughout the test
          stop_timeout: 10m
          checks:
            - {role: startup, interval: 200ms, initial_interval: 1m, tcp: {port: http}}
            - {interval: 200ms, initial_interval: 0s, timeout: 2s, max_consecutive_failures: 1, http: {port: http, path: /health}}

  - role: ROLE
    environment: test
    name: download
    cluster: here
    service: true
    task:
      resources: {cpu: 0.1, ram: 128MB, disk: 64MB}
      artifacts: [{url: "REPOSITORY/shop-1.5.tar.gz", sha256: 01ba4719c80b6fe911b091a7c05124b64eeece964e09c058ef8f9805daca546b}]
      processes: [{name: web, cmdline: "serve {{ports.http}}"}]

  - role: ROLE
    environment: test
    name: graph
    cluster: here
    service: true
    task:
      resources: {cpu: 0.1, ram: 128MB, disk: 64MB}
      processes:
        - {name: fetch-config, cmdline: echo secret of the log}
        - {name: migrate, after: [fetch-config], cmdline: "true"}
        - {name: collect-static, after: [fetch-config], cmdline: "true"}
        - {name: redis, cmdline: "exec sleep 1000 # {{ports.redis}}"}
        - name: web
          after: [migrate, collect-static, {process: redis, when: started}]
          cmdline: "exec sleep 1000 # {{ports.http}}"
          checks: # the executor reports only the first to fail, so queue waits for the second probe of database
            - name: database
              role: readiness
              shell: echo >>probes; echo db1:5432 refused the connection; exit 1
              interval: 500ms
              timeout: 1m
              initial_interval: 0s
            - name: queue
              role: readiness
              shell: |
                touch probes
                until [ "$(wc -l <probes)" -ge 2 ]; do sleep 0.1; done
                echo secret of a check; exit 1
              interval: 500ms
              timeout: 1m
              initial_interval: 0s
        - {name: worker, after: [migrate], cmdline: exec sleep 1000}
        - {name: warm-cache, after: [{process: web, when: healthy}], cmdline: "true"}
        - {name: nginx, after: [warm-cache], cmdline: exec sleep 1000}
        - {name: log-shipper, ephemeral: true, cmdline: exec sleep 1000}
        - {name: upload-logs, final: true, cmdline: "true"}
