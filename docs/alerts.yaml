# Prometheus alerting rules for Dewar. They expect the scrape jobs dewar-observer and
# dewar-scheduler. operations/troubleshooting.md has a runbook entry for each alert.
#
# severity: critical   a service is down, or lost instances are not being replaced
#           warning    can wait until morning
#
# The page annotation links to the task or job in the web UI. For links to jobs, set the
# external label dewar_url in Prometheus to the scheduler's URL.
groups:
  - name: dewar tasks
    rules:
      - alert: DewarObserverDown
        expr: up{job="dewar-observer"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The observer on {{ $labels.instance }} is unreachable
          description: Tasks keep running, but their alerts cannot fire. Check `systemctl status dewar-observer` on that host.

      # The alerts below get their labels key, job_instance and subject from this rule. The subject
      # is KEY/INSTANCE, or else the task.
      - record: task:subject:info
        expr: >-
          label_join(group by (instance, task, key, job_instance) (dewar_task_info{key!=""}), "subject", "/", "key", "job_instance")
          or on (instance, task)
          label_join(group by (instance, task) (dewar_task_info), "subject", "", "task")

      # The names whose latest task has failed. The scheduler's alerts cover the tasks of a cluster.
      - record: name:failed:info
        expr: >-
          group by (instance, name, kind) (
            dewar_task_launch_timestamp_seconds == on (instance, name) group_left max by (instance, name) (dewar_task_launch_timestamp_seconds)
            and on (instance, task) dewar_task_state{state="FAILED"}
          )

      - alert: DewarTaskFailed
        # max_over_time bridges the runs of a task that is started often, and always fails.
        expr: max_over_time(name:failed:info[2m])
        for: 5m
        labels: {severity: '{{ if eq $labels.kind "service" }}critical{{ else }}warning{{ end }}'}
        annotations:
          summary: "The task {{ $labels.name }} on {{ $labels.instance }} has failed"
          description: Run `dewar why {{ $labels.name }}` on that host for the cause.
          page: http://{{ $labels.instance }}/tasks/{{ $labels.name }}

      - alert: DewarCheckUnhealthy
        expr: (dewar_check_healthy == 0) * on (instance, task) group_left (key, job_instance, subject) task:subject:info
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.subject }}: check {{ $labels.process }}/{{ $labels.check }} is unhealthy"
          description: Run `dewar why {{ $labels.task }}` on {{ $labels.instance }} for the last probe result.
          page: http://{{ $labels.instance }}/tasks/{{ $labels.task }}

      - alert: DewarCheckCannotBeAsked
        expr: (rate(dewar_check_answers_total{outcome="inconclusive"}[10m]) > 0) * on (instance, task) group_left (key, job_instance, subject) task:subject:info
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.subject }}: probes of check {{ $labels.process }}/{{ $labels.check }} are inconclusive"
          description: The process or the host is short of CPU or memory.
          page: http://{{ $labels.instance }}/tasks/{{ $labels.task }}

      - alert: DewarCheckSnoozedForLong
        expr: (dewar_check_snoozed_until_timestamp_seconds > time() + 4 * 3600) * on (instance, task) group_left (key, job_instance, subject) task:subject:info
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.subject }}: check {{ $labels.process }}/{{ $labels.check }} is snoozed for more than four hours"
          description: "`dewar status {{ $labels.task }}` shows who snoozed it and why. Run `dewar unsnooze {{ $labels.task }}` to resume it."
          page: http://{{ $labels.instance }}/tasks/{{ $labels.task }}

      - alert: DewarProcessKeepsFailing
        expr: (increase(dewar_process_failures_total[10m]) > 3) * on (instance, task) group_left (key, job_instance, subject) task:subject:info
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.subject }}: {{ $labels.process }} failed {{ $value | humanize }} times in ten minutes"
          description: Run `dewar why {{ $labels.task }} {{ $labels.process }}` for the cause.
          page: http://{{ $labels.instance }}/tasks/{{ $labels.task }}

      - alert: DewarTaskTrouble
        expr: (dewar_task_trouble == 1) * on (instance, task) group_left (key, job_instance, subject) task:subject:info
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.subject }}: {{ $labels.trouble }}"
          description: Dewar cannot supervise the task, although its processes may be running. Run `dewar status {{ $labels.task }}` on {{ $labels.instance }} for the fix.
          page: http://{{ $labels.instance }}/tasks/{{ $labels.task }}

      - alert: DewarMemoryNearLimit
        expr: ((dewar_memory_unreclaimable_bytes or dewar_memory_bytes) / dewar_memory_limit_bytes > 0.95) * on (instance, task) group_left (key, job_instance, subject) task:subject:info
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.subject }} {{ $labels.process }} has used over 95% of its memory limit for 15 minutes"
          description: Usage excludes reclaimable cache where the kernel reports that. `dewar top` shows both.
          page: http://{{ $labels.instance }}/tasks/{{ $labels.task }}

      - alert: DewarOutOfMemory
        expr: (increase(dewar_oom_kills_total[15m]) > 0) * on (instance, task) group_left (key, job_instance, subject) task:subject:info
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.subject }}: {{ $labels.process }} or one of its workers was killed for lack of memory"
          description: Its checks may still pass. Run `dewar why {{ $labels.task }} {{ $labels.process }}` for the limit that was reached.
          page: http://{{ $labels.instance }}/tasks/{{ $labels.task }}

      - alert: DewarDiskNearLimit
        expr: ((dewar_disk_bytes - dewar_disk_trimmable_bytes or dewar_disk_bytes) / dewar_disk_limit_bytes > 0.9) * on (instance, task) group_left (key, job_instance, subject) task:subject:info
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.subject }} uses over 90% of its disk limit"
          description: "Logs that Dewar trims do not count. The task fails if it exceeds the limit, unless it sets `disk_action: warn`."
          page: http://{{ $labels.instance }}/tasks/{{ $labels.task }}

      - alert: DewarVolumeAlmostFull
        expr: (dewar_volume_free_bytes / dewar_volume_size_bytes < 0.1) * on (instance, task) group_left (key, job_instance, subject) task:subject:info
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Volume {{ $labels.storage }} of {{ $labels.subject }} has less than 10% of its size free"
          description: "Either the volume or its file system is filling up. `dewar volume list` shows the used and free space."
          page: http://{{ $labels.instance }}/tasks/{{ $labels.task }}

      - alert: DewarProcessorHeldBack
        expr: (rate(dewar_cpu_throttled_periods_total[10m]) / rate(dewar_cpu_periods_total[10m]) > 0.25) * on (instance, task) group_left (key, job_instance, subject) task:subject:info
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.subject }} {{ $labels.process }} is throttled by cpu_hard over 25% of the time"
          description: Run `dewar resize {{ $labels.task }} --cpu-hard N` to raise the limit without a restart.
          page: http://{{ $labels.instance }}/tasks/{{ $labels.task }}

  - name: dewar scheduler
    rules:
      - alert: DewarSchedulerDown
        expr: up{job="dewar-scheduler"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The scheduler on {{ $labels.instance }} is unreachable
          description: Check `systemctl status dewar-scheduler` on that host. The cluster keeps working if a majority of the nodes is up.

      - alert: DewarNobodyLeads
        expr: (max(dewar_scheduler_leader) or max(up{job="dewar-scheduler"})) < 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The scheduler has no leader
          description: Tasks keep running, but lost instances are not replaced. `dewar cluster status` shows which nodes are missing.

      - alert: DewarSchedulerDiskFull
        expr: dewar_scheduler_disk_free_bytes < dewar_scheduler_disk_required_bytes
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The disk of the scheduler on {{ $labels.instance }} is almost full
          description: This node cannot record changes as the leader. Free space in the file system of its data directory.

      - alert: DewarLeaderDiskFull
        expr: dewar_scheduler_disk_free_bytes < dewar_scheduler_disk_required_bytes and dewar_scheduler_leader == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The disk of the leading scheduler on {{ $labels.instance }} is almost full
          description: No other node can take over. Tasks keep running, but lost instances are not replaced and jobs cannot be changed.

      - alert: DewarCertificateExpires
        expr: (dewar_scheduler_certificate_expiry_timestamp_seconds or dewar_observer_certificate_expiry_timestamp_seconds) - time() < 30 * 86400
        labels: {severity: warning}
        annotations:
          summary: The {{ $labels.certificate }} certificate on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}
          description: After that, its connections fail. Replace the files; no restart is needed.

      - alert: DewarCertificateInvalid
        expr: (dewar_scheduler_certificate_error or dewar_observer_certificate_error) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The certificate files on {{ $labels.instance }} are invalid
          description: The daemon's log has the reason. Replace the files before it restarts.

      - alert: DewarMesosDoesNotHear
        expr: dewar_scheduler_mesos_connected == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The leading scheduler on {{ $labels.instance }} is disconnected from the Mesos master
          description: Tasks keep running, but lost instances are not replaced.

      - alert: DewarTasksUnconfirmed
        expr: max by (key) (dewar_scheduler_job_unconfirmed_tasks) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: The Mesos master has not confirmed tasks of {{ $labels.key }}, so their hosts may be down
          description: Run "dewar job why {{ $labels.key }}".

      - alert: DewarAgentLost
        # max_over_time bridges a change of the leader. The scheduler can see an agent's return five minutes
        # late, so a shorter "for" would also report a reboot.
        expr: max by (host) (max_over_time(dewar_scheduler_agent_lost[2m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The Mesos agent on {{ $labels.host }} is lost
          description: Its tasks may still be running. Repair the host, or run `dewar cluster drain {{ $labels.host }}` if it stays down.

      - alert: DewarCapacityLow
        expr: >-
          label_replace(max(dewar_scheduler_free_cpus / (dewar_scheduler_free_cpus + dewar_scheduler_placed_cpus)), "resource", "CPU", "", "") < 0.1
          or label_replace(max(dewar_scheduler_free_memory_bytes / (dewar_scheduler_free_memory_bytes + dewar_scheduler_placed_memory_bytes)), "resource", "memory", "", "") < 0.1
          or label_replace(max(dewar_scheduler_free_disk_bytes / (dewar_scheduler_free_disk_bytes + dewar_scheduler_placed_disk_bytes)), "resource", "disk", "", "") < 0.1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Only {{ $value | humanizePercentage }} of the cluster's {{ $labels.resource }} is free
          description: The tasks of a lost or drained host may not fit elsewhere. `dewar cluster agents` shows what each host has free.

      - alert: DewarInstancesWait
        expr: max by (status) (dewar_scheduler_instances{status="PENDING"}) > 0
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} instances have been pending for 15 minutes"
          description: "`dewar job why KEY` shows why they cannot be placed."
          page: "{{ with $externalLabels.dewar_url }}{{ . }}/?search=pending{{ end }}"

      - alert: DewarJobCrashLoop
        # max_over_time bridges the moments in which a failing instance is up.
        expr: max by (key) (max_over_time(dewar_scheduler_job_crash_looping_instances[2m])) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.key }} has {{ $value }} instances in a crash loop"
          description: "`dewar job why {{ $labels.key }}` shows the process, its exit status and its last line of output."
          page: "{{ with $externalLabels.dewar_url }}{{ . }}/jobs/{{ $labels.key }}{{ end }}"

      - alert: DewarRestartBudgetHeld
        expr: time() - min by (key) (dewar_scheduler_job_restart_held_timestamp_seconds) > 600
        labels: {severity: critical}
        annotations:
          summary: "An instance of {{ $labels.key }} restarted more than ten minutes ago and is still not ready"
          description: "It holds the job's restart budget, so other unhealthy instances may have to wait. `dewar job why {{ $labels.key }}` shows the failing check."
          page: "{{ with $externalLabels.dewar_url }}{{ . }}/jobs/{{ $labels.key }}{{ end }}"

      - alert: DewarServiceDown
        expr: max by (key) (dewar_scheduler_job_ready_instances + dewar_scheduler_job_degraded_instances == 0 and dewar_scheduler_job_wanted_instances > 0) == 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "No instance of {{ $labels.key }} has been in service for ten minutes"
          description: "`dewar job why {{ $labels.key }}` shows the cause for each instance."
          page: "{{ with $externalLabels.dewar_url }}{{ . }}/jobs/{{ $labels.key }}{{ end }}"

      - alert: DewarBatchJobFailed
        expr: max by (key) (dewar_scheduler_job_failure_timestamp_seconds) > time() - 3600
        labels: {severity: warning}
        annotations:
          summary: "The batch job {{ $labels.key }} failed"
          description: "`dewar job why {{ $labels.key }}` shows the cause, and `dewar job restart {{ $labels.key }}` runs the job again."
          page: "{{ with $externalLabels.dewar_url }}{{ . }}/jobs/{{ $labels.key }}{{ end }}"

      - alert: DewarUpdateFailed
        expr: max by (key, status) (dewar_scheduler_update_end_timestamp_seconds{status=~"ROLLED_BACK|FAILED"}) > time() - 3600
        labels: {severity: warning}
        annotations:
          summary: The update of {{ $labels.key }} finished as {{ $labels.status }}
          description: "`dewar update status {{ $labels.key }}` shows which instance failed and why."
          page: "{{ with $externalLabels.dewar_url }}{{ . }}/jobs/{{ $labels.key }}{{ end }}"

      - alert: DewarUpdateWaits
        expr: max by (status) (dewar_scheduler_updates{status=~".*_(PAUSED|AWAITING_PULSE)"}) > 0
        for: 4h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} updates have been {{ $labels.status }} for four hours"
          description: These jobs are running two versions. Run `dewar update resume KEY` or `dewar job rollback KEY`.
          page: "{{ with $externalLabels.dewar_url }}{{ . }}/{{ end }}"

      - alert: DewarScheduledRunFailed
        # The first part lasts until the job succeeds. The second reports a failure that a success has followed.
        expr: max by (key) (min_over_time(dewar_scheduler_cron_failing[5m])) > 0 or max by (key) (increase(dewar_scheduler_cron_runs_total{result="failed"}[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: A run of the cron job {{ $labels.key }} failed or did not finish in time
          description: "`dewar job why {{ $labels.key }}` shows the cause, and `dewar cron history {{ $labels.key }}` lists its runs."
          page: "{{ with $externalLabels.dewar_url }}{{ . }}/jobs/{{ $labels.key }}{{ end }}"
