jobs:
  - {name: a, role: r, environment: e, cluster: c, task: &t {processes: [{name: p, cmdline: x}]}, container: {docker: {image: "no name"}}}
  - {name: b, role: r, environment: e, cluster: c, task: *t, container: {docker: {image: a}, mesos: {image: b}}}
  - {name: c, role: r, environment: e, cluster: c, task: *t, container: {mesos: {volumes: [{host_path: /a, container_path: /b, mode: ro}]}}}
  - {name: d, role: r, environment: e, cluster: c, task: {image: a, processes: [{name: p}]}, container: {mesos: {image: b}}}
  - {name: e, role: r, environment: e, cluster: c, task: {processes: [{name: p, cmdline: x, stop_signal: image}]}}
