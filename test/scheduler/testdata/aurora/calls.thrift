// What client.py sends and reads. The numbers and types, and the names of calls and of values,
// are those of Aurora's protocol.

enum Code { INVALID_REQUEST, OK, ERROR, WARNING, AUTH_FAILED, JOB_UPDATING_ERROR }
enum Status { PENDING, STARTING, RUNNING, FINISHED, FAILED, KILLED, KILLING, LOST, ASSIGNED = 9, THROTTLED = 16 }
enum Mode { NONE = 1, SCHEDULED, DRAINING, DRAINED }
enum Roll { ROLLING_FORWARD, ROLLING_BACK, ROLL_FORWARD_PAUSED, ROLLED_FORWARD = 4, ROLLED_BACK, ABORTED, ROLL_FORWARD_AWAITING_PULSE = 9 }
enum Action { UPDATED = 1, ROLLED_BACK, UPDATING, ROLLING_BACK, UPDATE_FAILED }

struct Text { 1: string text }
struct Number { 1: i32 n }
struct Pair { 1: string name, 2: string value }
struct Span { 1: i32 first, 2: i32 last }
struct Key { 1: string role, 2: string env, 3: string name }
struct Instance { 1: Key job, 2: i32 n }
union Amount { 1: double cpu, 2: i64 ram, 3: i64 disk, 4: string port }
struct Amounts { 4: set<Amount> items }
struct Values { 1: bool negated, 2: set<string> items }
union Demand { 1: Values values, 2: Number limit }
struct Rule { 1: string name, 2: Demand demand }
struct Count { 1: i64 count, 2: i64 seconds }
union Sla { 2: Count count }
struct Partition { 1: bool reschedule, 2: i64 seconds }
struct Mount { 1: string inside, 2: string outside, 3: i32 mode }
union Picture { 1: Pair docker }
struct Mesos { 1: Picture image, 2: list<Mount> mounts }
union Box { 1: Mesos mesos, 2: Text docker }
struct Config {
  7: bool is_service, 11: i32 priority, 13: i32 failures, 18: bool production, 20: set<Rule> rules, 23: string contact,
  25: Pair executor, 27: set<Pair> metadata, 28: Key job, 29: Box box, 30: string tier, 32: set<Amount> amounts,
  33: set<Text> uris, 34: Partition partition, 35: Sla sla, 99: map<i32, list<Pair>> of_a_fork
}
struct Job { 4: string cron, 5: i32 collision, 6: Config config, 8: i32 size, 9: Key key }
struct Placed { 1: string id, 3: string host, 4: Config config, 5: map<string, i32> ports, 6: i32 n }
struct Step { 1: i64 at, 2: Status status, 3: string message }
struct Task { 1: Placed placed, 2: Status status, 4: list<Step> steps, 5: string ancestor }
struct Query {
  2: string name, 4: set<string> ids, 5: set<Status> statuses, 7: set<i32> instances, 9: string env,
  10: set<string> hosts, 11: set<Key> jobs, 12: i32 offset, 13: i32 limit, 14: string role
}

struct Batch { 1: i32 size, 2: bool pause }
struct Batches { 1: list<i32> sizes, 2: bool pause }
union Strategy { 1: Number queue, 2: Batch batch, 3: Batches batches }
struct Settings { 1: i32 size, 5: i32 watch, 6: bool rollback, 7: set<Span> only, 9: i32 pulse, 11: Strategy strategy }
struct Request { 1: Config config, 2: i32 size, 3: Settings settings, 4: set<Pair> metadata }
struct UpdateKey { 1: Key job, 2: string id }
struct UpdateQuery { 3: Key job, 5: set<Roll> statuses, 7: i32 limit, 8: UpdateKey key }
struct Change { 1: Roll status, 2: i64 at, 4: string message }
struct Summary { 3: string user, 4: Change state, 5: UpdateKey key, 6: set<Pair> metadata }
struct Version { 1: Config config, 2: set<Span> instances }
struct Plan { 1: set<Version> before, 2: Version after, 3: Settings settings }
struct Update { 1: Summary summary, 2: Plan plan }
struct Move { 1: i32 n, 3: Action action }
struct Details { 1: Update update, 2: list<Change> changes, 3: list<Move> moves }

struct Names { 1: set<string> items }
struct Host { 1: string name, 2: Mode mode }
struct Group { 1: Config config, 3: set<Span> instances }
struct Groups { 2: set<Group> items }
struct Stats { 1: i32 active, 4: i32 pending }
struct Line { 1: Job job, 2: Stats stats, 3: i64 due }
struct Role { 1: string name, 2: i32 jobs, 3: i32 crons }
struct Tier { 1: string name, 2: map<string, string> settings }

struct R1 { 2: Config config }
struct R3 { 1: list<Task> items }
struct R4 { 1: set<Job> items }
struct R5 { 1: Amounts limit, 2: Amounts preferred, 3: Amounts preemptible }
struct R7 { 1: set<Host> items }
struct R17 { 1: set<Role> items }
struct R18 { 1: set<Line> items }
struct R20 { 1: Groups groups }
struct R21 { 1: set<Pair> items }
struct R22 { 1: UpdateKey key, 2: Summary summary }
struct R23 { 1: list<Summary> items }
struct R24 { 1: Details one, 2: list<Details> items }
struct R26 { 1: set<Group> add, 2: set<Group> remove, 3: set<Group> update, 4: set<Group> same }
struct R27 { 1: string usual, 2: set<Tier> items }
union Out {
  1: R1 populated, 3: R3 tasks, 4: R4 jobs, 5: R5 quota, 7: R7 begun, 8: R7 drained, 10: R7 modes, 11: R7 ended,
  17: R17 roles, 18: R18 lines, 20: R20 configs, 21: R21 pending, 22: R22 started, 23: R23 updates,
  24: R24 details, 25: Number pulse, 26: R26 diff, 27: R27 tiers
}
struct Answer { 1: Code code, 3: Out out, 6: list<Text> said }

service Scheduler {
  Answer getRoleSummary()
  Answer getTierConfigs()
  Answer snapshot()
  Answer getJobs(1: string role)
  Answer getJobSummary(1: string role)
  Answer getQuota(1: string role)
  Answer getTasksStatus(1: Query q)
  Answer getTasksWithoutConfigs(1: Query q)
  Answer getPendingReason(1: Query q)
  Answer getConfigSummary(1: Key key)
  Answer populateJobConfig(1: Job job)
  Answer createJob(1: Job job)
  Answer scheduleCronJob(1: Job job)
  Answer replaceCronTemplate(1: Job job)
  Answer descheduleCronJob(4: Key key)
  Answer startCronJob(4: Key key)
  Answer restartShards(5: Key key, 3: set<i32> which)
  Answer killTasks(4: Key key, 5: set<i32> which, 6: string why)
  Answer addInstances(3: Instance model, 4: i32 n)
  Answer getJobUpdateDiff(1: Request r)
  Answer startJobUpdate(1: Request r, 3: string why)
  Answer pauseJobUpdate(1: UpdateKey u, 3: string why)
  Answer resumeJobUpdate(1: UpdateKey u, 3: string why)
  Answer abortJobUpdate(1: UpdateKey u, 3: string why)
  Answer rollbackJobUpdate(1: UpdateKey u, 2: string why)
  Answer pulseJobUpdate(1: UpdateKey u)
  Answer getJobUpdateSummaries(1: UpdateQuery q)
  Answer getJobUpdateDetails(1: UpdateKey u, 2: UpdateQuery q)
  Answer setQuota(1: string role, 2: Amounts limit)
  Answer startMaintenance(1: Names hosts)
  Answer drainHosts(1: Names hosts)
  Answer maintenanceStatus(1: Names hosts)
  Answer endMaintenance(1: Names hosts)
  Answer slaDrainHosts(1: Names hosts, 2: Sla usual, 3: i64 seconds)
}
