# The smallest graph: two processes, one after the other.
#
#   dewar run examples/hello.yaml
name: hello
processes:
  - name: greet
    cmdline: echo "Hello from run $DEWAR_RUN of $DEWAR_PROCESS in task $DEWAR_TASK_ID"
  - name: count
    argv: [seq, "1", "3"] # argv runs without a shell
    after: [greet] # count starts after greet has succeeded
