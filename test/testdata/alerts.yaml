# Tests of docs/alerts.yaml, for promtool test rules.
rule_files: [../../docs/alerts.yaml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="dewar-observer",instance="a:1338"}', values: "1 1 0x30"}
      - {series: 'dewar_task_info{task="web-1",id="www-prod-web-2-x",key="www/prod/web",job_instance="2",instance="a:1338"}', values: "1x40"}
      - {series: 'dewar_task_state{task="web-1",name="web",state="ACTIVE",instance="a:1338"}', values: "1x40"}
      # TestFailedTaskAlert has the other cases.
      - {series: 'dewar_task_state{task="report-1",name="report",state="FAILED",instance="a:1338"}', values: "1x40"}
      - {series: 'dewar_task_launch_timestamp_seconds{task="report-1",name="report",kind="batch",instance="a:1338"}', values: "1x40"}
      # Another host has a task of the same name, which belongs to no job.
      - {series: 'dewar_task_info{task="web-1",id="web-1",instance="b:1338"}', values: "1x40"}
      - {series: 'dewar_task_info{task="old",id="old",instance="a:1338"}', values: "1x40"}
      - {series: 'dewar_task_info{task="db-1",id="db-1"}', values: "1x40"}
      - {series: 'dewar_task_info{task="wide",id="wide"}', values: "1x40"}
      - {series: 'dewar_task_state{task="db-1",name="db",state="ACTIVE"}', values: "1x40"}
      - {series: 'dewar_task_state{task="wide",name="wide",state="ACTIVE"}', values: "1x40"}
      - {series: 'dewar_check_healthy{task="web-1",process="web",check="live",instance="a:1338"}', values: "1x4 0x30"}
      - {series: 'dewar_check_answers_total{task="web-1",process="web",check="live",outcome="inconclusive",instance="a:1338"}', values: "0x4 1+1x40"}
      - {series: 'dewar_check_answers_total{task="web-1",process="web",check="live",outcome="ok",instance="a:1338"}', values: "0+6x40"}
      - {series: 'dewar_check_snoozed_until_timestamp_seconds{task="web-1",process="web",check="ready",instance="a:1338"}', values: "20000x30"}
      - {series: 'dewar_check_snoozed_until_timestamp_seconds{task="web-1",process="web",check="short",instance="a:1338"}', values: "3600x30"}
      - {series: 'dewar_process_failures_total{task="web-1",process="job",instance="a:1338"}', values: "0x5 1+1x30"}
      - {series: 'dewar_process_failures_total{task="web-1",process="once",instance="a:1338"}', values: "0x5 1x30"}
      - {series: 'dewar_task_trouble{task="old",trouble="orphaned",instance="a:1338"}', values: "1x30"}
      - {series: 'dewar_memory_bytes{task="web-1",process="",instance="a:1338"}', values: "99x40"}
      - {series: 'dewar_memory_unreclaimable_bytes{task="web-1",process="",instance="a:1338"}', values: "98x40"}
      - {series: 'dewar_memory_bytes{task="web-1",process="cached",instance="a:1338"}', values: "99x40"}
      - {series: 'dewar_memory_unreclaimable_bytes{task="web-1",process="cached",instance="a:1338"}', values: "5x40"}
      - {series: 'dewar_memory_limit_bytes{task="web-1",process="cached",instance="a:1338"}', values: "100x40"}
      - {series: 'dewar_memory_limit_bytes{task="web-1",process="",instance="a:1338"}', values: "100x40"}
      - {series: 'dewar_oom_kills_total{task="web-1",process="web",instance="a:1338"}', values: "0x20 1x20"}
      - {series: 'dewar_oom_kills_total{task="web-1",process="once",instance="a:1338"}', values: "0x5 1x35"}
      - {series: 'dewar_disk_bytes{task="web-1",instance="a:1338"}', values: "91x40"}
      - {series: 'dewar_disk_limit_bytes{task="web-1",instance="a:1338"}', values: "100x40"}
      # A healthy service, whose logs fill most of the space that its other files leave.
      - {series: 'dewar_disk_bytes{task="old",instance="a:1338"}', values: "94x40"}
      - {series: 'dewar_disk_trimmable_bytes{task="old",instance="a:1338"}', values: "24x40"}
      - {series: 'dewar_disk_limit_bytes{task="old",instance="a:1338"}', values: "100x40"}
      - {series: 'dewar_volume_free_bytes{task="db-1",storage="data"}', values: "9x40"}
      - {series: 'dewar_volume_size_bytes{task="db-1",storage="data"}', values: "100x40"}
      - {series: 'dewar_volume_free_bytes{task="db-1",storage="wal"}', values: "11x40"}
      - {series: 'dewar_volume_size_bytes{task="db-1",storage="wal"}', values: "100x40"}
      - {series: 'dewar_cpu_throttled_seconds_total{task="web-1",process="",instance="a:1338"}', values: "0+30x40"}
      - {series: 'dewar_cpu_throttled_periods_total{task="web-1",process="",instance="a:1338"}', values: "0+300x40"}
      - {series: 'dewar_cpu_periods_total{task="web-1",process="",instance="a:1338"}', values: "0+600x40"}
      # A tenth of the time, on each of four processors.
      - {series: 'dewar_cpu_throttled_seconds_total{task="wide",process=""}', values: "0+24x40"}
      - {series: 'dewar_cpu_throttled_periods_total{task="wide",process=""}', values: "0+60x40"}
      - {series: 'dewar_cpu_periods_total{task="wide",process=""}', values: "0+600x40"}
      - {series: 'up{job="dewar-scheduler",instance="s3"}', values: "1 1 0x30"}
      - {series: 'up{job="dewar-scheduler",instance="s1"}', values: "1x40"}
      - {series: 'dewar_scheduler_leader{instance="s1"}', values: "1x9 0x30"}
      - {series: 'dewar_scheduler_leader{instance="s2"}', values: "0x40"}
      - {series: 'dewar_scheduler_mesos_connected{instance="s1"}', values: "0x30"}
      - {series: 'dewar_scheduler_job_unconfirmed_tasks{key="www/prod/web",instance="s1"}', values: "0 1x39"}
      - {series: 'dewar_scheduler_instances{status="PENDING",instance="s1"}', values: "2x40"}
      - {series: 'dewar_scheduler_instances{status="RUNNING",instance="s1"}', values: "7x40"}
      - {series: 'dewar_scheduler_update_end_timestamp_seconds{key="www/prod/web",status="ROLLED_BACK",instance="s1"}', values: "_x4 300x300"}
      - {series: 'dewar_scheduler_update_end_timestamp_seconds{key="www/prod/api",status="ROLLED_FORWARD",instance="s1"}', values: "300x300"}
      - {series: 'dewar_scheduler_updates{status="ROLL_FORWARD_PAUSED",instance="s1"}', values: "1x300"}
      - {series: 'dewar_scheduler_updates{status="ROLLING_FORWARD",instance="s1"}', values: "1x300"}
      - {series: 'dewar_scheduler_cron_runs_total{key="www/prod/sum",result="failed",instance="s1"}', values: "3x10 4x300"}
      - {series: 'dewar_scheduler_cron_runs_total{key="www/prod/sum",result="succeeded",instance="s1"}', values: "0+1x300"}
    promql_expr_test:
      # Who fires after half an hour; nothing else does.
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 28m
        exp_samples:
          - {labels: '{alertname="DewarObserverDown"}', value: 1}
          - {labels: '{alertname="DewarTaskFailed"}', value: 1}
          - {labels: '{alertname="DewarCheckUnhealthy"}', value: 1}
          - {labels: '{alertname="DewarCheckCannotBeAsked"}', value: 1}
          - {labels: '{alertname="DewarCheckSnoozedForLong"}', value: 1}
          - {labels: '{alertname="DewarProcessKeepsFailing"}', value: 1}
          - {labels: '{alertname="DewarTaskTrouble"}', value: 1}
          - {labels: '{alertname="DewarMemoryNearLimit"}', value: 1}
          - {labels: '{alertname="DewarOutOfMemory"}', value: 1}
          - {labels: '{alertname="DewarDiskNearLimit"}', value: 1}
          - {labels: '{alertname="DewarVolumeAlmostFull"}', value: 1}
          - {labels: '{alertname="DewarProcessorHeldBack"}', value: 1}
          - {labels: '{alertname="DewarSchedulerDown"}', value: 1}
          - {labels: '{alertname="DewarNobodyLeads"}', value: 1}
          - {labels: '{alertname="DewarMesosDoesNotHear"}', value: 1}
          - {labels: '{alertname="DewarTasksUnconfirmed"}', value: 1}
          - {labels: '{alertname="DewarInstancesWait"}', value: 1}
          - {labels: '{alertname="DewarUpdateFailed"}', value: 1}
          - {labels: '{alertname="DewarScheduledRunFailed"}', value: 1}
      # Later an update still waits, and what has failed long ago is forgotten.
      - expr: count by (alertname) (ALERTS{alertstate="firing",alertname=~"DewarUpdate.*|DewarScheduled.*"})
        eval_time: 4h10m
        exp_samples:
          - {labels: '{alertname="DewarUpdateWaits"}', value: 1}
      # Soon after the beginning only those do that wait for nothing.
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="DewarCheckSnoozedForLong"}', value: 1}
          - {labels: '{alertname="DewarDiskNearLimit"}', value: 1}
    alert_rule_test:
      - alertname: DewarDiskNearLimit
        eval_time: 10m
        exp_alerts:
          - exp_labels: {task: web-1, key: www/prod/web, job_instance: "2", subject: www/prod/web/2, instance: "a:1338", severity: warning}
            exp_annotations:
              summary: www/prod/web/2 uses over 90% of its disk limit
              page: http://a:1338/tasks/web-1
              description: "Logs that Dewar trims do not count. The task fails if it exceeds the limit, unless it sets `disk_action: warn`."
      - alertname: DewarTaskTrouble
        eval_time: 10m
        exp_alerts:
          - exp_labels: {task: old, subject: old, trouble: orphaned, instance: "a:1338", severity: warning}
            exp_annotations:
              summary: "old: orphaned"
              page: http://a:1338/tasks/old
              description: Dewar cannot supervise the task, although its processes may be running. Run `dewar status old` on a:1338 for the fix.

  # The only scheduler has gone, and with it all that it said.
  - interval: 1m
    input_series:
      - {series: 'up{job="dewar-scheduler",instance="s1"}', values: "1x4 0x10"}
      - {series: 'dewar_scheduler_leader{instance="s1"}', values: "1x4 stale"}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 7m
        exp_samples:
          - {labels: '{alertname="DewarNobodyLeads"}', value: 1}

  # s1 runs short of disk and hands over to s2, which runs short later. s3 is short only briefly.
  - interval: 1m
    input_series:
      - {series: 'dewar_scheduler_leader{instance="s1"}', values: "1x2 0x20"}
      - {series: 'dewar_scheduler_leader{instance="s2"}', values: "0x2 1x20"}
      - {series: 'dewar_scheduler_disk_free_bytes{instance="s1"}', values: "9e9x1 8e6x20"}
      - {series: 'dewar_scheduler_disk_free_bytes{instance="s2"}', values: "9e9x9 8e6x10"}
      - {series: 'dewar_scheduler_disk_free_bytes{instance="s3"}', values: "9e9x4 8e6 9e9x10"}
      - {series: 'dewar_scheduler_disk_required_bytes{instance="s1"}', values: "16777216x20"}
      - {series: 'dewar_scheduler_disk_required_bytes{instance="s2"}', values: "16777216x20"}
      - {series: 'dewar_scheduler_disk_required_bytes{instance="s3"}', values: "16777216x20"}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="DewarSchedulerDiskFull",instance="s1"}', value: 1}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="DewarLeaderDiskFull",instance="s2"}', value: 1}

  # Certificates that expire in 29 and 31 days, and renewals that stay invalid or take a minute.
  - interval: 1m
    input_series:
      - {series: 'dewar_scheduler_certificate_expiry_timestamp_seconds{instance="s1",certificate="ca"}', values: "2505600x10"}
      - {series: 'dewar_scheduler_certificate_expiry_timestamp_seconds{instance="s2",certificate="ca"}', values: "2678400x10"}
      - {series: 'dewar_observer_certificate_expiry_timestamp_seconds{instance="a1",certificate="node"}', values: "2505600x10"}
      - {series: 'dewar_scheduler_certificate_error{instance="s1"}', values: "0x8 1 1"}
      - {series: 'dewar_scheduler_certificate_error{instance="s2"}', values: "1x10"}
      - {series: 'dewar_observer_certificate_error{instance="a2"}', values: "1x10"}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="DewarCertificateExpires",instance="s1"}', value: 1}
          - {labels: '{alertname="DewarCertificateExpires",instance="a1"}', value: 1}
          - {labels: '{alertname="DewarCertificateInvalid",instance="s2"}', value: 1}
          - {labels: '{alertname="DewarCertificateInvalid",instance="a2"}', value: 1}

  # A host that stays lost across a change of the leader, and one that reboots, whose return the
  # scheduler sees five minutes late.
  - interval: 1m
    input_series:
      - {series: 'dewar_scheduler_agent_lost{host="dead",instance="s1"}', values: "1x3 stale"}
      - {series: 'dewar_scheduler_agent_lost{host="dead",instance="s2"}', values: "_x5 1x10 stale"}
      - {series: 'dewar_scheduler_agent_lost{host="rebooted",instance="s1"}', values: "1x6 stale"}
    promql_expr_test:
      - expr: count by (alertname, host) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="DewarAgentLost",host="dead"}', value: 1}
      - expr: max_over_time(ALERTS{alertstate="firing",host="rebooted"}[20m])
        eval_time: 20m
        exp_samples: []
      - expr: ALERTS
        eval_time: 20m
        exp_samples: []

  # Memory is scarce, CPU is not, and no agent offers disk space.
  - interval: 1m
    input_series:
      - {series: 'dewar_scheduler_free_cpus{instance="s1"}', values: "2x40"}
      - {series: 'dewar_scheduler_placed_cpus{instance="s1"}', values: "14x40"}
      - {series: 'dewar_scheduler_free_memory_bytes{instance="s1"}', values: "5x40"}
      - {series: 'dewar_scheduler_placed_memory_bytes{instance="s1"}', values: "95x40"}
      - {series: 'dewar_scheduler_free_disk_bytes{instance="s1"}', values: "0x40"}
      - {series: 'dewar_scheduler_placed_disk_bytes{instance="s1"}', values: "0x40"}
    promql_expr_test:
      - expr: count by (alertname, resource) (ALERTS{alertstate="firing"})
        eval_time: 31m
        exp_samples:
          - {labels: '{alertname="DewarCapacityLow",resource="memory"}', value: 1}

  # A restart that does not succeed, and one that does after eight minutes.
  - interval: 1m
    input_series:
      - {series: 'dewar_scheduler_job_restart_held_timestamp_seconds{key="www/prod/stuck",instance="s1"}', values: "_ 60x30"}
      - {series: 'dewar_scheduler_job_restart_held_timestamp_seconds{key="www/prod/slow",instance="s1"}', values: "_ 60x7 stale"}
    promql_expr_test:
      - expr: count by (alertname, key) (ALERTS{alertstate="firing",key!=""})
        eval_time: 10m
        exp_samples: []
      - expr: count by (alertname, key) (ALERTS{alertstate="firing",key!=""})
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="DewarRestartBudgetHeld",key="www/prod/stuck"}', value: 1}

  # A cron job that fails until its next run, and one that is overdue only while a new leader catches up.
  # TestFailingCronJobs feeds the rule a scheduler's series for each kind of failure.
  - interval: 1m
    input_series:
      - {series: 'dewar_scheduler_cron_failing{key="www/prod/backup",instance="s1"}', values: "0x9 1x120 0x10"}
      - {series: 'dewar_scheduler_cron_failing{key="www/prod/brief",instance="s1"}', values: "0x118 1 1 0x20"}
    promql_expr_test:
      - expr: count by (alertname, key) (ALERTS{alertstate="firing"})
        eval_time: 120m
        exp_samples:
          - {labels: '{alertname="DewarScheduledRunFailed",key="www/prod/backup"}', value: 1}
      - expr: ALERTS
        eval_time: 132m
        exp_samples: []

  # The health of jobs. TestHealthConsumersAgree feeds these rules the series of real programs.
  - interval: 1m
    input_series:
      - {series: 'dewar_scheduler_job_crash_looping_instances{key="www/prod/loop",instance="s1"}', values: "0 2x100"}
      - {series: 'dewar_scheduler_job_crash_looping_instances{key="www/prod/loop",instance="s2"}', values: "0 2x100"}
      - {series: 'dewar_scheduler_job_crash_looping_instances{key="www/prod/flaps",instance="s1"}', values: "1 0 1 0 1 0 1 0 1 0 1 0 1 0x100"}
      - {series: 'dewar_scheduler_job_crash_looping_instances{key="www/prod/recovers",instance="s1"}', values: "0x5 1 1 0x100"}
      - {series: 'dewar_scheduler_job_wanted_instances{key="www/prod/down",instance="s1"}', values: "3x100"}
      - {series: 'dewar_scheduler_job_ready_instances{key="www/prod/down",instance="s1"}', values: "3 0x30 1x70"}
      - {series: 'dewar_scheduler_job_degraded_instances{key="www/prod/down",instance="s1"}', values: "0x100"}
      - {series: 'dewar_scheduler_job_wanted_instances{key="www/prod/degraded",instance="s1"}', values: "3x100"}
      - {series: 'dewar_scheduler_job_ready_instances{key="www/prod/degraded",instance="s1"}', values: "0x100"}
      - {series: 'dewar_scheduler_job_degraded_instances{key="www/prod/degraded",instance="s1"}', values: "3x100"}
      - {series: 'dewar_scheduler_job_wanted_instances{key="www/prod/stopped",instance="s1"}', values: "0x100"}
      - {series: 'dewar_scheduler_job_ready_instances{key="www/prod/stopped",instance="s1"}', values: "0x100"}
      - {series: 'dewar_scheduler_job_degraded_instances{key="www/prod/stopped",instance="s1"}', values: "0x100"}
      - {series: 'dewar_scheduler_job_failure_timestamp_seconds{key="www/prod/report",instance="s1"}', values: "_x4 300x100"}
    promql_expr_test:
      - expr: count by (alertname, key) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="DewarJobCrashLoop",key="www/prod/loop"}', value: 1}
          - {labels: '{alertname="DewarJobCrashLoop",key="www/prod/flaps"}', value: 1}
          - {labels: '{alertname="DewarServiceDown",key="www/prod/down"}', value: 1}
          - {labels: '{alertname="DewarBatchJobFailed",key="www/prod/report"}', value: 1}
      - expr: count by (alertname, key) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="DewarJobCrashLoop",key="www/prod/loop"}', value: 1}
