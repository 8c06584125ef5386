jobs:
  - role: www
    environment: prod
    replicas: 3
    task:
      resources: {cpu: 500m, memory: 128Mi}
      processes:
        - name: web
          cmdline: |
            serve {{port.http}} {{ports[http]}} {{themos.ports[http]}}
            serve {{instance}} {{task.instanse}} {{task.id}} {{hostname}} {{profile.port}} {{ports.a[b]}}
