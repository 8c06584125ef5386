# A web application with a database, a migration and a load balancer.
# Requires python3, redis-server and haproxy. Start a cluster:
#
#   dewar local --dns-listen 127.0.0.1:8053
#
# In another shell, deploy the application:
#
#   dewar job run examples/shop/shop.yaml
#   curl http://127.0.0.1:8080/
#
# To see a rolling update, change the greeting and deploy it again.
jobs:
  - name: db
    role: shop
    environment: dev
    service: true
    task:
      resources: {cpu: 0.2, ram: 128MB, disk: 32MB}
      ports: {redis: 6380}
      storage: [{name: data, size: 256MB}]
      processes:
        - name: redis
          cmdline: exec redis-server --bind 127.0.0.1 --port {{thermos.ports[redis]}} --dir data --appendonly yes
          checks:
            - {role: readiness, tcp: {port: redis}}

  # Stands in for the server to which your builds publish their artifacts.
  - name: repo
    role: shop
    environment: dev
    service: true
    task:
      resources: {cpu: 0.1, ram: 64MB, disk: 32MB}
      ports: {http: 8090}
      files: [{path: app.py, source: app.py, template: false}]
      processes:
        - {name: serve, cmdline: "exec python3 -m http.server --bind 127.0.0.1 {{thermos.ports[http]}}"}

  # A batch job: it starts when the jobs above are ready, and those below wait for its success.
  # It runs again if it changes or its record expires, so it must tolerate repetition.
  - name: migrate
    role: shop
    environment: dev
    task:
      resources: {cpu: 0.1, ram: 64MB, disk: 32MB}
      processes:
        - {name: migrate, cmdline: exec redis-cli -e -p 6380 SETNX visits 1000, max_failures: 5}

  - name: web
    role: shop
    environment: dev
    service: true
    instances: 2
    constraints: {host: "limit:1"}
    shutdown_delay: 6s # longer than clients keep an answer from DNS
    update_config: {watch: 2s}
    task:
      resources: {cpu: 0.5, ram: 128MB, disk: 32MB}
      artifacts:
        - url: http://127.0.0.1:8090/app.py
          sha256: bd23c900de0fcb0440e032b77d50e67a4b01ecb2044693f861c50f7eb7802416
          dest: app.py
      files:
        - path: shop.ini
          content: |
            [web]
            port = {{thermos.ports[http]}}
            greeting = Welcome to instance {{mesos.instance}}

            [redis]
            # Where the resolver forwards dewar.internal, use db.dev.shop.dewar.internal.
            host = 127.0.0.1
            port = 6380
      processes:
        - name: web
          cmdline: exec python3 app.py shop.ini
          checks:
            - {role: readiness, http: {port: http, endpoint: /ready}, interval: 5s, timeout: 5s}

  - name: proxy
    role: shop
    environment: dev
    service: true
    task:
      resources: {cpu: 0.2, ram: 128MB, disk: 32MB}
      ports: {http: 8080}
      files: [{path: haproxy.cfg, source: haproxy.cfg}]
      processes:
        - name: haproxy
          cmdline: exec haproxy -db -f haproxy.cfg
          checks:
            - {role: readiness, http: {port: http, endpoint: /ready}, interval: 5s, timeout: 5s}
