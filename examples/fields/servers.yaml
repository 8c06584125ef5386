# TLS and gRPC checks of servers that are already running. Specify their ports and
# the CA certificates to trust.
#
#   dewar run --port https=8443 --port grpc=50051 --bind profile.ca=/etc/shop/ca.pem examples/fields/servers.yaml
name: servers
processes:
  - name: client
    ephemeral: true
    cmdline: "sleep 1000 # asks {{ports.https}} and {{ports.grpc}}"
    checks:
      - name: web
        interval: 5s
        timeout: 5s
        http: {port: https, tls: {ca: "{{profile.ca}}", server_name: example.com}}
      - name: rpc
        interval: 5s
        timeout: 5s
        grpc: {host: 127.0.0.1, port: grpc, service: web}
      - name: rpc-by-tls
        interval: 5s
        timeout: 5s
        grpc: {port: https, tls: {skip_verify: true}}
    pre_stop:
      http:
        host: 127.0.0.1
        port: https
        endpoint: /leave
        method: PUT
        headers: {From: dewar}
        expected_response: ok
        expected_response_code: 200
        tls: {skip_verify: true}
  - name: next
    ephemeral: true
    after: [{process: client, when: healthy}]
    cmdline: touch passed
  - name: done
    cmdline: until test -e passed; do sleep 0.1; done
