# Alerts for Prometheus, to begin with. They use the metrics of dewar-observer and
# dewar-scheduler, scraped as the jobs dewar-observer and dewar-scheduler. What to do
# about each is in docs/troubleshooting.md.
# For links to the scheduler's pages, give Prometheus its address as the external label dewar_url.
#
# severity: critical   something does not serve, or is not replaced when it is lost
#           warning    it can wait until the morning
#
# page: the job at the scheduler, or the task at the observer of its machine, for a browser
groups:
  - name: dewar tasks
    rules:
      - alert: DewarObserverDown
        expr: up{job="dewar-observer"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Nothing is heard of the tasks on {{ $labels.instance }}
          description: They run on without dewar-observer. Look at `systemctl status dewar-observer` there.

      - alert: DewarCheckUnhealthy
        expr: dewar_check_healthy == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.task }}: the check {{ $labels.process }}/{{ $labels.check }} is unhealthy"
          description: "`dewar why {{ $labels.task }}` on {{ $labels.instance }} has its last answer."
          page: http://{{ $labels.instance }}/tasks/{{ $labels.task }}

      - alert: DewarCheckCannotBeAsked
        expr: rate(dewar_check_answers_total{outcome="inconclusive"}[10m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.task }}: the check {{ $labels.process }}/{{ $labels.check }} cannot be asked fairly"
          description: The process or the machine lacks processor time, or memory.
          page: http://{{ $labels.instance }}/tasks/{{ $labels.task }}

      - alert: DewarCheckSnoozedForLong
        expr: dewar_check_snoozed_until_timestamp_seconds > time() + 4 * 3600
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.task }}: the check {{ $labels.process }}/{{ $labels.check }} is snoozed for more than four hours"
          description: "`dewar status {{ $labels.task }}` says by whom and why; `dewar unsnooze {{ $labels.task }}` ends it."
          page: http://{{ $labels.instance }}/tasks/{{ $labels.task }}

      - alert: DewarProcessKeepsFailing
        expr: increase(dewar_process_failures_total[10m]) > 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.task }}: {{ $labels.process }} has failed {{ $value | humanize }} times in ten minutes"
          description: "`dewar why {{ $labels.task }} {{ $labels.process }}` says how."
          page: http://{{ $labels.instance }}/tasks/{{ $labels.task }}

      - alert: DewarTaskTrouble
        expr: dewar_task_trouble == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.task }}: {{ $labels.trouble }}"
          description: "The processes may well run; how the task is kept is not as it should be. `dewar status {{ $labels.task }}` on {{ $labels.instance }} says what to type."
          page: http://{{ $labels.instance }}/tasks/{{ $labels.task }}

      - alert: DewarMemoryNearLimit
        expr: dewar_memory_bytes / dewar_memory_limit_bytes > 0.95
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.task }} {{ $labels.process }} has used more than 95 % of its memory for a quarter of an hour"
          description: Page cache counts, and is given back when it is needed. `dewar top` shows the peak.
          page: http://{{ $labels.instance }}/tasks/{{ $labels.task }}

      - alert: DewarDiskNearLimit
        expr: dewar_disk_bytes / dewar_disk_limit_bytes > 0.9
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.task }} has used more than 90 % of its disk"
          description: "Over its limit it fails, unless its file says `disk_action: warn`."
          page: http://{{ $labels.instance }}/tasks/{{ $labels.task }}

      - alert: DewarProcessorHeldBack
        expr: rate(dewar_cpu_throttled_periods_total[10m]) / rate(dewar_cpu_periods_total[10m]) > 0.25
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.task }} {{ $labels.process }} is held back by cpu_hard for more than a quarter of the time"
          description: "`dewar resize {{ $labels.task }} --cpu-hard N` gives it more while it runs."
          page: http://{{ $labels.instance }}/tasks/{{ $labels.task }}

  - name: dewar scheduler
    rules:
      - alert: DewarSchedulerDown
        expr: up{job="dewar-scheduler"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Nothing is heard of the scheduler on {{ $labels.instance }}
          description: Look at `systemctl status dewar-scheduler` there. Where there are three, the others do its work.

      - alert: DewarNobodyLeads
        expr: (max(dewar_scheduler_leader) or max(up{job="dewar-scheduler"})) < 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No scheduler leads
          description: Tasks run on; nothing that is lost is replaced. `dewar cluster status` says which nodes are missing.

      - alert: DewarMesosDoesNotHear
        expr: dewar_scheduler_mesos_connected == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The Mesos master does not hear {{ $labels.instance }}, which leads
          description: Tasks run on; nothing that is lost is replaced.

      - alert: DewarInstancesWait
        expr: max by (status) (dewar_scheduler_instances{status="PENDING"}) > 0
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} instances have had no place for a quarter of an hour"
          description: "`dewar job why KEY` says what keeps them from one."
          page: "{{ with $externalLabels.dewar_url }}{{ . }}/?search=pending{{ end }}"

      - alert: DewarUpdateFailed
        expr: max by (key, status) (dewar_scheduler_update_end_timestamp_seconds{status=~"ROLLED_BACK|FAILED"}) > time() - 3600
        labels: {severity: warning}
        annotations:
          summary: "The update of {{ $labels.key }} has ended as {{ $labels.status }}"
          description: "`dewar update status {{ $labels.key }}` says which instance has failed, and how."
          page: "{{ with $externalLabels.dewar_url }}{{ . }}/jobs/{{ $labels.key }}{{ end }}"

      - alert: DewarUpdateWaits
        expr: max by (status) (dewar_scheduler_updates{status=~".*_(PAUSED|AWAITING_PULSE)"}) > 0
        for: 4h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} updates have been {{ $labels.status }} for four hours"
          description: "Such a job runs in two versions. `dewar update resume KEY` goes on with the update, and `dewar update rollback KEY` back."
          page: "{{ with $externalLabels.dewar_url }}{{ . }}/{{ end }}"

      - alert: DewarScheduledRunFailed
        expr: max by (key) (increase(dewar_scheduler_cron_runs_total{result="failed"}[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "A scheduled run of {{ $labels.key }} has failed"
          description: "`dewar cron history {{ $labels.key }}` lists its runs, and `dewar job history {{ $labels.key }}` says how the tasks have ended."
          page: "{{ with $externalLabels.dewar_url }}{{ . }}/jobs/{{ $labels.key }}{{ end }}"
