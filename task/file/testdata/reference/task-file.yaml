name: shop
resources: {cpu: 1, ram: 512MB}
processes:
  - name: migrate
    cmdline: /srv/shop/migrate
    max_failures: 3
  - name: web
    cmdline: exec /srv/shop/serve --port {{ports.http}}
    restart: always
    after: [migrate]
    check:
      http: {port: http, path: /health}
