tasks:
  - {name: a, publish: {http: 80}, processes: &p [{name: p, cmdline: x}]}
  - {name: b, isolation: {network: private}, publish: {http: 0, "70000": 80, "": 80}, processes: *p}
  - {name: c, isolation: {network: private, publish: {http: 80}}, processes: *p}
