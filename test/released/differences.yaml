# The ways in which the tree behaves differently from the last release. Any other one fails make ci.
#
# An entry has exactly one reason:
#
#   step          words that occur in exactly one table row of the changelog's newest entry
#   reworded      which message for people has changed; it excuses no exit status
#   undocumented  the name that the test relies on, which the release's manual must not show
#
# It lists its effects in one or both of these ways:
#
#   edits         take the upgrade step in the release's tests, which then have to pass; require step
#     file        a path or a glob in the release
#     old, new    the text to replace wherever it occurs, and its replacement
#   failures      let a test fail
#     test        its directory and its name, with the subtest
#     match       a regular expression for what it prints about this difference, and about no other
#
# Prefer edits: a Go test may stop at a declared failure, and then checks nothing further.

- step: uses a [removed name]
  edits:
    - {file: cli/testdata/script/*.txt, old: "--age ", new: "--max-age "}
    - {file: cli/testdata/script/*.txt, old: "gc --count", new: "gc --max-count"}
    - {file: cli/testdata/script/job.txt, old: --at-once, new: --batch-size}
    - {file: cli/testdata/script/flag-aliases.txt, old: --count, new: --max-count}
    - {file: cli/testdata/script/flag-aliases.txt, old: --size, new: --max-size}
    - {file: cli/testdata/script/flag-aliases.txt, old: '"--age"', new: '"--max-age"'}
    - {file: cli/testdata/script/flag-aliases.txt, old: --times, new: --timestamps}
    - {file: test/images/fixture_test.go, old: --age, new: --max-age}
    - {file: test/scheduler/import_test.go, old: --at-once, new: --max-overlap}
    - {file: test/scheduler/logs_test.go, old: '-authority"', new: '-ca-file"'}

- step: read a live view
  edits:
    - file: test/pages_terminal_test.go
      old: for line := range strings.Lines(want) {
      new: 'for _, line := range []string{"migrate", "SUCCESS", "RUNNING", "listening on port"} {'
    - {file: cli/terminal_test.go, old: ', "device attributes": "\x1b[c"', new: ""}
    - {file: cli/top_test.go, old: sorted by memory, new: memory}
  failures:
    - {test: cli TestMoreProcessesThanLines, match: '(without writing|waiting for) "6\d of 61 done"'}

- step: Hosts with an invalid `/etc/dewar/executor.yaml`
  edits:
    - file: test/hosts/settings_test.go
      old: h.dewar(0, "run", "--isolation", "none", job)
      new: 'h.dewar(map[bool]int{true: 100}[problem != ""], "run", "--isolation", "none", job)'

- step: has a `max-log-format` below 11
  edits:
    - {file: test/scheduler/going_back_test.go, old: programs.LastRelease().LogFormat, new: "11"}

- step: runs a command that prints a task's output
  edits:
    - {file: cli/testdata/script/output-errors.txt, old: "status 0 sh -c 'dewar run --task-id console", new: "status 111 sh -c 'dewar run --task-id console"}
    - {file: cli/testdata/script/output-errors.txt, old: "status 0 sh -c 'dewar run --json", new: "status 111 sh -c 'dewar run --json"}

- step: changes an artifact's URL
  failures:
    - {test: cli TestScripts/artifact-digest, match: 'no match for `.*artifact \d.jar has a new URL'}

- step: abbreviates a name
  edits:
    - {file: cli/testdata/script/name-prefix.txt, old: "--ready shop-\n", new: "--ready shop-db\n"}
    - {file: cli/testdata/script/name-prefix.txt, old: "--ready sh\n", new: "--ready shop-db\n"}
    - {file: cli/testdata/script/name-prefix.txt, old: "restart sh\n", new: "restart shop-db\n"}
    - {file: cli/testdata/script/name-prefix.txt, old: "stop sh\n", new: "stop shop-db\n"}
    - {file: cli/testdata/script/wait.txt, old: "wait go\n", new: "wait good\n"}
    - {file: cli/testdata/script/wait.txt, old: "wait goodb\n", new: "wait goodbye\n"}
  failures:
    - {test: cli TestScripts/name-prefix, match: 'no match for `.*using it as a prefix'}
    - {test: cli TestScripts/wait, match: 'no match for `2 task IDs start with "goo"'}

- step: failing when inotify is used up
  edits:
    - file: test/deploy_faults_test.go
      old: checkContains(t, "the error", s.startJob("logs", "--follow", "shop").finish(111), "fs.inotify.max_user_watches")
      new: 'job := s.startJob("logs", "--follow", "--events", "shop"); job.awaitOutput("started"); s.dewar(0, "stop", "shop"); job.finish(0)'

- step: runs `dewar stop TASK PROCESS`
  edits:
    - {file: test/deploy_reboot_test.go, old: '{"stop", "shop", "web"}', new: '{"stop", "--no-wait", "shop", "web"}'}

- step: An account that a task does not name reaches its sandbox or volumes
  edits:
    - {file: test/hosts/shared_group_test.go, old: "storage: [{name: public", new: "allow_users: [47203]\nstorage: [{name: public"}
    - {file: test/hosts/shared_group_test.go, old: '"existing-root", true, true', new: '"existing-root", false, false'}
    - {file: test/hosts/shared_group_test.go, old: '"personal-group", true', new: '"personal-group", false'}
    - {file: cli/testdata/script/open-sandbox.txt, old: "\nstderr '", new: "\n! stderr '"}
    - {file: cli/testdata/script/open-sandbox.txt, old: "\nexec sh stranger.sh", new: "\n! exec sh stranger.sh"}

- step: HTTP checks that get a redirect to the same server
  edits:
    - {file: cli/testdata/script/check_redirect.txt, old: "Location: /new", new: "Location: https://localhost/new"}

- step: reads task directories with 0.15's
  edits:
    - {file: task/format.go, old: "const latestVersion = 9", new: "const latestVersion = 12"}

- step: With the new metric `dewar_task_launch_timestamp_seconds`
  edits:
    - {file: observer/daemon/daemon_test.go, old: '"task="+id) &&', new: '"task="+id) && !strings.Contains(name, "launch_timestamp") &&'}
    - {file: docs/reference/metrics.md, old: "| `dewar_task_info{", new: "| `dewar_task_launch_timestamp_seconds{task,name,kind}` |\n| `dewar_task_info{"}

- step: Tasks with a final process that may fail
  edits:
    - {file: cli/testdata/script/final_failed.txt, old: "final: true,", new: "final: true, ephemeral: true,"}
  failures:
    - {test: cli TestScripts/final_failed, match: 'no match for `.*(final process unmount failed|unmount exited with status 32)'}

- step: Task files with `artifacts` and a relative `cwd`
  edits:
    - {file: cli/testdata/script/sandbox-variable.txt, old: "\ncwd: app\n", new: "\ncwd: '{{work}}/app'\n"}
    - {file: cli/testdata/script/sandbox-variable.txt, old: " source.yaml\n", new: " --bind work=$WORK source.yaml\n"}
  failures:
    - {test: cli TestScripts/sandbox-variable, match: 'no match for `\^?source.yaml:3:6: warning: cwd'}

- step: Tasks and jobs without a `name`
  edits:
    - {file: cli/testdata/script/deploy.txt, old: "-- unnamed.yaml --\n", new: "-- unnamed.yaml --\nname: worker\n"}
    - {file: cli/testdata/script/deploy.txt, old: "-- renamed.yaml --\n", new: "-- renamed.yaml --\nname: migrate\n"}
    - {file: test/hosts/shared_group_test.go, old: "processes: [{name: publish", new: "name: publish\nprocesses: [{name: publish"}
    - {file: test/hosts/hardened_test.go, old: "files: [{path: conf/app.ini", new: "name: main\nfiles: [{path: conf/app.ini"}
    - {file: cli/progress_test.go, old: "const neverHealthy = `", new: "const neverHealthy = `name: web"}
  failures:
    - {test: cli TestScripts/deploy, match: 'no match for `\^renamed.yaml: warning: the task has no name'}

- step: A scheduler has neither `tokens` nor `insecure`
  edits:
    - {file: test/scheduler/fixture_test.go, old: '"--listen", address, "--dir"', new: '"--listen", address, "--insecure", "--dir"'}

- step: A script runs `dewar job revert` without `--to`
  edits:
    - {file: cli/revert_test.go, old: '"revert", "--dry-run", key', new: '"revert", "--dry-run", "--to=1", key'}
    - {file: cli/revert_test.go, old: 'start("revert", key)', new: 'start("revert", "--to=1", "web")'}
    - {file: docs/guides/deployments.md, old: job revert --wait www, new: job revert --wait --to 2 www}
    - {file: docs/guides/deployments.md, old: "alice  default for revert", new: alice}
    - file: test/scheduler/going_back_test.go
      old: '"--wait", key), "reverting to revision 2", "would go back to revision 1")'
      new: '"--wait", "--to", "2", key), "already up to date")'
    - {file: test/scheduler/going_back_test.go, old: '"--wait", key), "reverting to revision 1', new: '"--wait", "--to", "1", key), "reverting to revision 1'}
  failures:
    - {test: test/released TestSameCommandsOnCluster, match: '\Adewar job revert .*\n(?s:.*)\ntree: status 5;'}

- step: "Pollers: processes with `restart: always`"
  edits:
    - {file: cli/testdata/script/deploy-exits.txt, old: "{name: poll, restart: always, argv", new: "{name: poll, restart: always, min_duration: 1s, argv"}
    - {file: cli/testdata/script/deploy-exits.txt, old: "{name: sync, restart: always,", new: "{name: sync, restart: always, min_duration: 1s,"}
    - {file: cli/testdata/script/deploy-exits.txt, old: keep exiting at once, new: must set min_duration}
    - {file: cli/testdata/script/deploy-watch.txt, old: 'always, argv: ["true"]', new: 'always, min_duration: 1s, argv: ["true"]'}
    - {file: cli/testdata/script/deploy-watch.txt, old: "^warning: .* keep exiting at once", new: the release was accepted}
    - {file: cli/testdata/script/deploy-cause.txt, old: 'the processes of task \S+ keep exiting at once', new: web .*status 0.*}
    - {file: cli/testdata/script/deploy-begins-to-exit.txt, old: "stderr '^warning: backend keeps", new: "! stderr '^warning: backend keeps"}
    - {file: test/scheduler/job_reports_test.go, old: 'c.checkContains(deploy(0, "touch working", exitTwice), warning)', new: 'deploy(0, "touch working", exitTwice)'}

- step: next to their server
  edits:
    - {file: test/scheduler/recipes_test.go, old: '"8080", httpPort}', new: '"8080", httpPort, "    max_runtime: 10m\n", ""}'}

# These tests contain the release's minimesos, which has no /slaves.
- step: read `/slaves` and `/roles`
  edits:
    - {file: test/scheduler/held_test.go, old: '"no known host")', new: '"nowhere")'}
    - {file: test/scheduler/going_back_test.go, old: '"no known host")', new: '"nowhere")'}
    - {file: test/scheduler/going_back_test.go, old: 'fields, sleeperTask(0.2))', new: 'fields, strings.Replace(sleeperTask(0.1), "1000", "1001", 1))'}
  failures:
    - {test: test/scheduler TestRollbackKeepsDataAndRestoresSiblings, match: '404 Not Found for /slaves(?s:.*)waiting for a file in a volume'}
    - {test: test/scheduler TestNewTaskOfOverlapGetsFreedCapacity, match: '404 Not Found for /slaves(?s:.*)waiting for the update'}

- step: loses its readiness in the watch
  edits:
    - {file: cli/testdata/script/deploy-watch.txt, old: --watch 5s tolerant.yaml, new: --watch 0 tolerant.yaml}

- step: a check stops a slow server
  edits:
    - {file: cli/testdata/script/deploy-exits.txt, old: status 0 dewar run -d --replace --atomic --watch 0 import.yaml, new: status 1 dewar run -d --replace --atomic --watch 0 import.yaml}
    - {file: cli/testdata/script/deploy-exits.txt, old: "^warning: a check stopped run 0 of db", new: ^db gets no second try}
    - {file: cli/progress_test.go, old: "initial_interval: 3s, timeout: 10s", new: "initial_interval: 15s, timeout: 10s"}

- step: A script runs `dewar cluster restore`
  edits:
    - {file: cli/testdata/script/*.txt, old: cluster restore state.jsonl, new: cluster restore --yes state.jsonl}
    - {file: cli/testdata/script/cluster.txt, old: cluster restore cut.jsonl, new: cluster restore --yes cut.jsonl}
    - {file: cli/restore_test.go, old: '{false, "--yes=false", ""', new: '{false, "--yes", ""'}
    - {file: cli/restore_test.go, old: backup and kill, new: backup and remove 1 job and kill}
    - {file: docs/operations/high-availability.md, old: cluster restore state.jsonl, new: cluster restore --yes state.jsonl}

- step: while a task is on an unreachable host
  edits:
    - file: test/scheduler/etcd_test.go
      old: // All members crash
      new: |-
        f.sendCommand("was restarted", "return-agent", strings.TrimPrefix(running[1].Host, "agent"))
        f.runLine("timeout 60 sh -c 'while dewar cluster agents | grep -qw lost; do dewar cluster drain --wait no-such-host; done; true'")
        // All members crash

- undocumented: deferred-resume
  failures:
    - {test: test TestNamesakesReturnWhenThereIsSpace, match: '2 waiting resumes'}

- reworded: A one-line cause has the last line after the last error.
  failures:
    - {test: cli TestScripts/quoted-causes, match: 'no match for .*last output: "ERROR no disk"'}

- reworded: The hint about a daemon mode requires a process that was left behind.
  failures:
    - {test: cli TestScripts/why-output, match: 'dewar why \| grep "web may be going into the background".*timed out'}

- step: A script repeats `dewar run --task-id`
  edits:
    - {file: cli/testdata/script/artifact-source.txt, old: "cp broken.sh project/new\n", new: ""}
  failures:
    - {test: cli TestScripts/artifact-source, match: 'no match for `artifacts\\\[0\\\].source'}

- reworded: Hints name "dewar deploy", which is now a command.
  failures:
    - {test: cli TestScripts/init, match: 'no match for `\^wrote task.yaml'}
    - {test: cli TestScripts/mistakes, match: 'no match for `use "dewar job run FILE"'}
    - {test: cli TestScripts/names, match: 'no match for `\^dewar: unknown command "up"'}

# These scripts run the release's scheduler in the test's process.
- step: while the schedulers still run 0.15
  edits:
    - {file: cli/testdata/script/aurora-cli-cron.txt, old: ", next at ", new: ", next run at "}
    - {file: cli/testdata/script/aurora-cli-update.txt, old: 0 of 1 instances are good$, new: 0 of 1 instance updated$}
    - {file: cli/testdata/script/job.txt, old: PENDING +waiting for an agent, new: PENDING +PENDING; waiting for an agent}
