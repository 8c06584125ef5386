# What docs/alerts.yaml does with series as they would be: promtool test rules.
rule_files: [../../docs/alerts.yaml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="dewar-observer",instance="a:1338"}', values: "1 1 0x30"}
      - {series: 'dewar_check_healthy{task="web-1",process="web",check="live",instance="a:1338"}', values: "1x4 0x30"}
      - {series: 'dewar_check_answers_total{task="web-1",process="web",check="live",outcome="inconclusive"}', values: "0x4 1+1x40"}
      - {series: 'dewar_check_answers_total{task="web-1",process="web",check="live",outcome="ok"}', values: "0+6x40"}
      - {series: 'dewar_check_snoozed_until_timestamp_seconds{task="web-1",process="web",check="ready"}', values: "20000x30"}
      - {series: 'dewar_check_snoozed_until_timestamp_seconds{task="web-1",process="web",check="short"}', values: "3600x30"}
      - {series: 'dewar_process_failures_total{task="web-1",process="job"}', values: "0x5 1+1x30"}
      - {series: 'dewar_process_failures_total{task="web-1",process="once"}', values: "0x5 1x30"}
      - {series: 'dewar_task_trouble{task="old",trouble="orphaned",instance="a:1338"}', values: "1x30"}
      - {series: 'dewar_memory_bytes{task="web-1",process=""}', values: "99x40"}
      - {series: 'dewar_memory_limit_bytes{task="web-1",process=""}', values: "100x40"}
      - {series: 'dewar_disk_bytes{task="web-1"}', values: "91x40"}
      - {series: 'dewar_disk_limit_bytes{task="web-1"}', values: "100x40"}
      - {series: 'dewar_cpu_throttled_seconds_total{task="web-1",process=""}', values: "0+30x40"}
      - {series: 'dewar_cpu_throttled_periods_total{task="web-1",process=""}', values: "0+300x40"}
      - {series: 'dewar_cpu_periods_total{task="web-1",process=""}', values: "0+600x40"}
      # A tenth of the time, on each of four processors.
      - {series: 'dewar_cpu_throttled_seconds_total{task="wide",process=""}', values: "0+24x40"}
      - {series: 'dewar_cpu_throttled_periods_total{task="wide",process=""}', values: "0+60x40"}
      - {series: 'dewar_cpu_periods_total{task="wide",process=""}', values: "0+600x40"}
      - {series: 'up{job="dewar-scheduler",instance="s3"}', values: "1 1 0x30"}
      - {series: 'up{job="dewar-scheduler",instance="s1"}', values: "1x40"}
      - {series: 'dewar_scheduler_leader{instance="s1"}', values: "1x9 0x30"}
      - {series: 'dewar_scheduler_leader{instance="s2"}', values: "0x40"}
      - {series: 'dewar_scheduler_mesos_connected{instance="s1"}', values: "0x30"}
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
          - {labels: '{alertname="DewarCheckUnhealthy"}', value: 1}
          - {labels: '{alertname="DewarCheckCannotBeAsked"}', value: 1}
          - {labels: '{alertname="DewarCheckSnoozedForLong"}', value: 1}
          - {labels: '{alertname="DewarProcessKeepsFailing"}', value: 1}
          - {labels: '{alertname="DewarTaskTrouble"}', value: 1}
          - {labels: '{alertname="DewarMemoryNearLimit"}', value: 1}
          - {labels: '{alertname="DewarDiskNearLimit"}', value: 1}
          - {labels: '{alertname="DewarProcessorHeldBack"}', value: 1}
          - {labels: '{alertname="DewarSchedulerDown"}', value: 1}
          - {labels: '{alertname="DewarNobodyLeads"}', value: 1}
          - {labels: '{alertname="DewarMesosDoesNotHear"}', value: 1}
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
      - alertname: DewarTaskTrouble
        eval_time: 10m
        exp_alerts:
          - exp_labels: {task: old, trouble: orphaned, instance: "a:1338", severity: warning}
            exp_annotations:
              summary: "old: orphaned"
              page: http://a:1338/tasks/old
              description: The processes may well run; how the task is kept is not as it should be. `dewar status old` on a:1338 says what to type.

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
