# A test that waits for its server, with variables for the whole task. Requires python3.
#
#   dewar run examples/fields/shorthand.yaml
name: shorthand
env: {PORT: "{{ports.health}}"}
env_file:
  - local-files.env
  - {path: overrides.env, format: dotenv, required: false}
health_check_config:
  health_checker: {http: {path: /}}
  initial_interval_secs: 60
processes:
  - name: server
    ephemeral: true
    cmdline: exec python3 -m http.server --bind 127.0.0.1 $PORT
    check: {initial_interval: 60s, http: {path: /}}
    pre_stop: {http: {path: /, method: GET}}
  - name: test
    after: [server]
    cmdline: test "$GREETING" = "good evening" && exec 3<>/dev/tcp/127.0.0.1/$PORT
