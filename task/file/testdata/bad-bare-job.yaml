name: web
role: www
environment: prod
instances: 2
task:
  processes: [{name: web, cmdline: serve}]
