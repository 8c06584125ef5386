# Dependencies, and ephemeral and final processes. Requires python3.
#
#   dewar run examples/fields/order.yaml
task:
  name: order
  max_concurrency: 4
  finalization_wait: 20s
  constraints:
    - order: [first, second]
  processes:
    - name: first
      cmdline: echo first >order
    - name: second
      cmdline: test "$(cat order)" = first
    - name: server
      ephemeral: true # the task does not wait for it
      ready_timeout: 1m
      cmdline: >-
        python3 -c 'import os, socket;
        socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM).sendto(b"READY=1", os.environ["NOTIFY_SOCKET"])';
        sleep 1000
    - name: client
      ephemeral: true
      after:
        - {process: server, when: ready, on_lost: restart}
      cmdline: touch served
    - name: beat
      daemon: true # restarted after each successful run
      stay_up: false # its runs may be shorter than a second
      max_failures: 0
      ephemeral: true
      min_duration: 50ms
      cmdline: echo "$DEWAR_RUN" >>beats
    - name: work
      cmdline: until test -e served && grep -q 2 beats; do sleep 0.1; done
    - name: clean-up
      final: true # runs after all other processes have exited
      cmdline: rm order served beats
