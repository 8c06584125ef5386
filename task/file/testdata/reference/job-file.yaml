jobs:
  - role: www
    environment: prod
    name: shop
    service: true
    instances: 3
    constraints: {host: "limit:1"}
    update_config: {canary: 1}
    task:
      resources: {cpu: 1, ram: 512MB}
      processes:
        - name: web
          cmdline: exec /srv/shop/serve --port {{ports.http}}
          restart: always
