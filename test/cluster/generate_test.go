package cluster

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

// A feature is a list of choices that are separated by "|": fields of a job, words of its task, or
// lines of a history. Each history enables a random subset of the features, and those of one theme.
var (
	taskFeatures = []string{"cpu=0.5|cpu=1.5|cpu=1.9|cpu=2.5|cpu=3.5", "port=5000|port=5001", "restart=no", "checks=no", "stop=20s|stop=90s"}
	jobFeatures  = []string{
		"placement: pack", "shutdown_delay: 10s|shutdown_delay: 8m", "reschedule_after: 30s",
		"partition_policy: {reschedule: false}|partition_policy: {delay_secs: 3m}|partition_policy: {keep: original}",
		"restart_budget: {max_unavailable: 1}|restart_budget: {max_unavailable: 50%, timeout: 2m}",
		"contact: ops|metadata: {team: web}|cluster: default|compatibility: aurora",
	}
	updateFeatures = []string{
		"sla_aware: true", "batch_size: 2|batch_size: 3, wait_for_batch_completion: true|batch_sizes: [1, 2]",
		"canary: 1|canary: 1, auto_promote: true|autopause_after_batch: true|pulse_interval: 2m",
		"max_failures: 1|max_per_instance_failures: 1|rollback_on_failure: false",
	}
	actionFeatures = []string{
		"UPDATE|UPDATE|UPDATE|RESHAPE|REPEAT|REPLACE",
		"dewar job restart KEY|dewar job restart KEY|dewar job restart KEY --batch-size 2|dewar job restart KEY/INDEX|dewar job restart --cancel KEY",
		"dewar job kill KEY|dewar job kill KEY/INDEX|dewar job kill --now KEY|dewar job rm KEY|REPEAT",
		"dewar job scale KEY SIZE|dewar quota set www --cpu 6|request PUT /v1/quotas?role=www|add-host",
		"dewar update rollback KEY|dewar update abort KEY|dewar update pause KEY|dewar update resume KEY|dewar update promote --force KEY|dewar update pulse KEY|dewar job revert KEY",
		"dewar cron start www/prod/c|dewar cron pause www/prod/c|dewar cron resume www/prod/c|request POST /v1/jobs/www/prod/c/cron/deschedule",
		"dewar cluster drain HOST|dewar cluster drain HOST|dewar cluster drain HOST --timeout 1m|dewar cluster drain HOST --timeout 0 --until 5m|dewar cluster activate HOST",
		"dewar volume rm --yes KEY/INDEX|dewar volume rm --yes --abandon KEY/INDEX|use NAME",
		"dewar cluster backup BACKUP|dewar cluster restore --yes BACKUP|dewar volume create KEY|dewar volume create --all",
		"advise NAME", "coordinator denies|coordinator allows",
		"hang NAME/INDEX|hang NAME|sick NAME/INDEX|sick NAME|exit NAME/INDEX|exit NAME|lose-shim NAME/INDEX|unready NAME/INDEX|unready NAME|flap NAME/INDEX",
		"crash HOST LATER|partition HOST LATER|recover HOST|renew HOST|orphan HOST|unmount HOST LATER|unmount HOST missing LATER",
		"break HOST executor LATER|break HOST user LATER|break HOST programs LATER|break HOST sandbox LATER",
		"lose HOST SOON|delay HOST SOON|duplicate HOST Update SOON|disconnect HOST SOON",
		"lose master SOON|lose master ACCEPT SOON|interrupt master SOON|duplicate master SOON|delay master SOON|partition master SOON|kill master SOON",
		"kill leader SOON|stop leader SOON|partition leader SOON|kill follower LATER|empty leader SOON|empty follower SOON|hang-disk leader SOON|hang-disk follower SOON|replace follower SOON|cut-off leader SOON|cut-off follower SOON",
	}
)

const (
	tiers       = "tier: preferred|priority: 5|tier: preferred, priority: 1"
	constraints = `constraints: {host: "limit:1"}|constraints: {rack: "limit:2"}|constraints: {rack: r1}`
	policies    = `sla_policy: {count: 2}|sla_policy: {count: 1, duration: 40s}|sla_policy: {percentage: 60}|sla_policy: {coordinator_url: "` + CoordinatorURL + `", status_key: drain}`
	storage     = "storage=100MB|storage=200MB"
	batch       = `max_task_failures: 1|max_task_failures: 3|cron_schedule: "*/5 * * * *", cron_collision_policy: kill|cron_schedule: "*/5 * * * *", cron_timezone: Asia/Tokyo, cron_collision_policy: skip, misfire: skip|cron_schedule: "*/5 * * * *"`
	defects     = "ready=never|exit=2s|exit=25s|exit=90s|exit=3s on=host1|hang=30s|hang=3m|lose-shim=4s|lose-shim=20s|sidecar=1s|sidecar=30s"
)

// themes lists features that meet often in practice, by parts of their choices. Those choices are preferred.
var themes = []string{
	"",
	"{count: 2}|instances: 3|instances: 2|sidecar=1s|sla_aware|cluster drain|UPDATE|unready NAME/",
	"{count: 2}|instances: 3|sidecar=1s|watch: 45s|job restart|unready",
	"instances: 3|watch: 45s|job restart KEY|unready NAME/|exit NAME|ready=never",
	"storage=|{count: 2}|instances: 3|UPDATE|cluster drain|crash|exit=25s|rollback KEY",
	"storage=|instances: 1|instances: 2|UPDATE|cluster drain|partition HOST|advise|activate",
	"storage=|cpu=2.5|cpu=3.5|instances: 2|RESHAPE|volume rm|renew|advise",
	"tier: preferred|priority: 5|cpu=1.9|{count: 2}|instances: 3|shutdown_delay: 8m|stop=90s|job kill KEY|job scale",
	"tier: preferred|quota|cpu=1.5|cpu=1.9|storage=|stop=20s|RESHAPE|job scale|wait 50s",
	"max_unavailable: 1|instances: 3|sidecar=1s|hang NAME|sick NAME|wait 2m",
	"max_unavailable: 1|instances: 3|ready=40s|storage=|hang NAME|--timeout 0|--timeout 1m|crash|wait 20s",
	"overlap|UPDATE|job restart|cluster drain|rollback KEY|unready NAME/|exit=|ready=40s",
	"shutdown_delay|stop=90s|storage=|--timeout|job kill|job restart",
	"backup|restore|cpu=3.5|add-host|job scale|job restart|unready",
	"reschedule_after|restart=no|instances: 1|instances: 2|exit=90s|exit NAME/|UPDATE",
	"batch_size: 3|instances: 4|UPDATE|REPEAT|lose-shim=|ready=never|exit=25s|rollback_on_failure|update abort",
	"coordinator|sla_aware|UPDATE|cluster drain|unready NAME/|update pause|update resume",
	"storage=|instances: 1|--timeout 0|--abandon|use NAME|activate|wait 20s|wait 50s",
	"storage=|instances: 1|instances: 2|stop=90s|orphan|crash|--abandon|use NAME|advise|wait 2m",
	"storage=|instances: 2|instances: 3|unmount|UPDATE|advise|rollback KEY|job restart",
	"limit:1|instances: 2|instances: 3|UPDATE|crash HOST|cluster drain|wait 2m",
	"canary|autopause|batch_size|instances: 3|instances: 4|UPDATE|update promote|update resume|wait 50s",
	"pulse|instances: 2|instances: 3|UPDATE|update pause|job revert|wait 50s",
	"max_failures|max_per_instance|instances: 3|instances: 4|watch: 45s|UPDATE|exit=25s|exit=3s|unready NAME/|job revert|wait 2m",
	"instances: all|{count: 2}|{count: 1|cluster drain|activate|add-host|UPDATE",
	"{count: 2}|sla_aware|instances: 3|kill KEY/|job scale|UPDATE|job restart",
	"duration: 40s|instances: 2|flap|job restart|cluster drain",
	"partition_policy|limit:2|rack: r1|partition HOST|crash HOST|job scale|wait 2m|wait 4m",
	"cron|wait 2m|wait 4m",
	"max_task_failures|crash HOST|lose-shim NAME|job restart|wait 50s",
	"disconnect|shutdown_delay: 10s|restart=no|exit NAME/|job restart|kill KEY/",
	"BACKLOG|cpu=1.5|cpu=1.9|restart=no|UPDATE|job restart KEY|exit NAME/",
	"BACKLOG|add-host|cpu=0.5|crash|recover|wait 2m",
	"break|cpu=0.5|restart=no|UPDATE|REPEAT|wait 2m",
	"programs|cron|cpu=0.5|wait 4m",
	"crash|cpu=0.5|instances: 2|instances: 3|UPDATE|wait 7s",
	"kill master|crash|partition HOST|instances: 3|--timeout 1m|wait 2m",
}

// onEveryHost is a service whose instances have no other host to move to.
const onEveryHost = "{instances: all, service: true, update_config: {watch: 10s, start_timeout: 2m}} cpu=0.1"

// backlog is a batch job that fills the cluster for about half an hour. Its name comes first in the alphabet.
const backlog = "dewar job create 0 {instances: 20} cpu=1.9 checks=no restart=no exit=5m status=0"

// endings are sequences of lines that chance rarely produces. Half of the histories whose theme has the
// part end with them.
var endings = []struct{ part, lines string }{
	{"restore", "dewar job scale KEY 9;dewar cluster backup BACKUP;add-host;wait 20s;dewar cluster restore --yes BACKUP"},
	{"use NAME", "dewar cluster drain HOST --timeout 0;wait 2m;dewar volume rm --yes --abandon KEY/INDEX;wait 20s;dewar cluster activate HOST;wait 20s;use NAME"},
	{"max_unavailable: 1", "hang NAME;wait 20s;crash HOST;wait 2m"},
	{"job kill KEY", "dewar job create d {instances: 6, service: true, shutdown_delay: 8m} cpu=1.5;wait 7s;dewar job kill www/prod/d;" +
		"dewar job create e {instances: 6, service: true, tier: preferred} cpu=1.5"},
	{"RESHAPE", "dewar job create d {service: true} cpu=0.1 storage=100MB;dewar job create e {instances: 7, service: true} cpu=1.5;wait 7s;" +
		"dewar job update d {service: true} cpu=1.9 storage=100MB;dewar job create f {instances: 3, service: true, tier: preferred} cpu=1.9"},
	{"update promote", "UPDATE;wait 2m;dewar update promote KEY"},
	{"pulse", "UPDATE;wait 20s;dewar update pulse KEY;wait 1s;dewar update pause KEY;wait 2m;dewar update resume KEY"},
	{"max_failures", "wait 4m;UPDATE;wait 4m;dewar job revert KEY"},
	{"cron", "dewar cron start www/prod/c;dewar cron pause www/prod/c;wait 6m;dewar cron resume www/prod/c;wait 5m"},
	{"volume rm", "dewar job kill KEY;wait 2m;dewar volume rm --yes KEY/INDEX;dewar job rm KEY"},
	{"restore", "dewar volume create KEY;dewar volume create --all;dewar quota set www --cpu 6"},
	{"rack: r1", "dewar job create g {service: true, constraints: {rack: r1}} cpu=0.1;wait 7s;dewar job update g {service: true, constraints: {rack: r0}} cpu=0.1"},
	{"volume rm", "dewar job create g {service: true} cpu=0.1 storage=100MB restart=no exit=2s;wait 20s;dewar volume rm --yes www/prod/g/0;dewar job kill www/prod/g"},
	{"partition_policy", "dewar quota set www --cpu 0.3;dewar job create h {service: true, tier: preferred} cpu=0.2;dewar job kill www/prod/h;wait 7s;" +
		"dewar job create i {service: true, tier: preferred} cpu=0.2;dewar job restart www/prod/h"},
}

// openings are like endings, but come first, while the job is still healthy.
var openings = []struct{ part, lines string }{
	{"limit:1", "dewar cluster drain HOST --timeout 0;wait 2m;UPDATE;wait 4m"},
	{"max_failures", "unready NAME/2;wait 50s;UPDATE"},
	{"watch: 45s", "dewar job update NAME JOB v=0 ready=3s;wait 20s;exit NAME/0;wait 4m"},
	{"watch: 45s", "dewar job update NAME JOB restart=no ready=3s;wait 70s;exit NAME/0;wait 4m"},
	{"ready=40s", "UPDATE;wait 7s;kill master for 5m;wait 6m"},
	{"ready=40s", "UPDATE;wait 7s;kill leader for 5m;wait 6m"},
	{"sla_aware", "crash host1;kill master for 3s;wait 20s;dewar cluster drain host2;UPDATE;wait 2m;recover host1"},
	{"canary", "UPDATE;wait 2m;unready NAME/0;wait 7s;dewar update promote KEY"},
	{"canary", "dewar job create d {instances: 2, service: true} cpu=0.1;wait 7s;dewar job update d {instances: 2, service: true, update_config: {canary: 1}} cpu=0.2;" +
		"wait 50s;unready d/0;wait 7s;dewar update promote www/prod/d"},
	{"pulse", "UPDATE;dewar update pulse KEY;dewar update pause KEY;wait 3m;dewar update resume KEY;wait 50s"},
	{"disconnect", "disconnect HOST for 20s;unready NAME;wait 2m"},
	{"update abort", "dewar job update NAME JOB v=0;wait 50s;dewar update abort KEY;UPDATE;wait 20s;dewar update rollback KEY"},
	{"job restart KEY", "dewar job restart KEY;dewar job restart --cancel KEY;wait 2m"},
	{"sick NAME", "sick NAME;wait 4m"},
	{"reschedule_after", "dewar job create d {instances: 2, service: true, reschedule_after: 1m} cpu=0.1 exit=3s on=host1;wait 4m"},
	{"quota", "dewar quota set www --cpu 3;dewar job create d {instances: 2, service: true, tier: preferred};dewar job scale www/prod/d 4;wait 50s;" +
		"dewar job update d {instances: 2, service: true, tier: preferred} cpu=1.9;wait 2m;dewar job create e {instances: 2, service: true, tier: preferred}"},
	{"instances: all", "dewar cluster drain host1 host2"},
	{"kill KEY/", "dewar job kill KEY/2;wait 7s;dewar job update NAME/0 JOB v=0;wait 50s;dewar cluster drain HOST"},
	{"flap", "dewar job restart KEY;wait 7s;flap NAME/0;wait 12m"},
	{"crash HOST", "partition HOST for 3m;wait 4m"},
	{"disconnect", "disconnect HOST SOON;exit NAME;wait 7s;dewar job restart KEY"},
	{"priority: 5", "dewar job create d {instances: 6, service: true, priority: 2} cpu=1.9;wait 7s;dewar job create e {service: true, priority: 2} cpu=1.9;" +
		"dewar job create f {service: true, priority: 3} cpu=1.9;wait 2m"},
	{"exit NAME/", "dewar job create d {service: true} cpu=1.9 restart=no;wait 6m;exit d;wait 20s;exit d;wait 7s;exit d;wait 2m"},
	{"BACKLOG", "dewar job create e {instances: 3} cpu=1.9 restart=no exit=1m status=0;wait 12m;dewar job create f {instances: 2, service: true} cpu=1.9;wait 6m"},
	{"recover", "dewar job create d {instances: all, service: true} cpu=0.3;dewar job create e {service: true} cpu=3.9;wait 6m;add-host;wait 20s"},
	{"recover", "dewar job create d {instances: all, service: true} cpu=0.3;wait 6m;add-host;wait 2s;add-host;wait 20s;crash HOST for 3m;wait 4m"},
	{"break", "break host1 executor;dewar job update NAME JOB v=0;wait 4m"},
	{"break", "break host1 user;dewar job update NAME JOB v=0;wait 4m"},
	{"programs", "dewar job create d {instances: 3, service: true} cpu=0.1;wait 20s;break host1 programs;dewar job update d {instances: 3, service: true} cpu=0.1 v=2;wait 12m;" +
		"dewar job update d {instances: 3, service: true} cpu=0.1 v=2;wait 4m"},
	{"break", "break host1 programs;dewar job create d {service: true} restart=no;wait 7s;dewar job create e {service: true} restart=no;wait 7s;" +
		"dewar job create f {service: true} restart=no;wait 20s;dewar job update f {service: true} restart=no v=2;wait 2m"},
	{"break", "dewar job create d {instances: 2, service: true, constraints: {rack: r0}} cpu=0.1 restart=no;dewar job create e {service: true} cpu=9;wait 6m;" +
		"break host2 executor;exit d/0;wait 8m"},
	{"break", "break host1 sandbox;dewar job update NAME JOB v=0;wait 4m"},
	{"break", "break HOST sandbox for 6m;dewar job create d " + onEveryHost + ";wait 4m"},
	{"programs", `break HOST programs;dewar job create d {instances: 3, cron_schedule: "*/8 * * * *"} cpu=0.1 restart=no exit=6m status=0;wait 25m`},
	{"wait 7s", "dewar job create d " + onEveryHost + ";wait 20s;crash HOST;wait 1s;dewar job update d " + onEveryHost + " v=2;wait 8m"},
	{"wait 7s", "crash host1 for 20s;wait 50s;crash host1 for 20s;wait 50s;crash host1 for 20s;wait 50s"},
	{"kill master", "crash host1;kill master for 3s;wait 6m"},
	{"kill master", "crash host1;kill master for 3s;dewar cluster drain host1 --timeout 0;wait 4m"},
	{"kill master", "dewar job create d {instances: 3, service: true} cpu=0.1 ready=2m;wait 3m;partition host1 for 4m;kill master for 3s;wait 6m"},
}

// outages are the faults of the control plane that interrupt every nth history, whatever its theme.
var outages = []struct {
	nth     uint64
	choices string
}{
	{3, "kill leader for 3s|kill leader SOON|stop leader SOON|partition leader SOON"},
	{threeNodes, "kill leader SOON|stop leader SOON|partition leader SOON|empty leader SOON|hang-disk leader SOON|cut-off leader SOON|cut-off leader for 10m;lose-shim NAME"},
	{threeNodes, "kill follower LATER|empty follower SOON|replace follower SOON|dewar cluster peers add node2:8082"},
	{7, "kill master SOON"},
	{5, "disconnect HOST SOON"},
}

// threeNodes is how many histories there are for each one with three nodes.
const threeNodes = 8

// generator writes a history without running it.
type generator struct {
	*rand.Rand
	theme   []string
	share   float64 // of the features that are enabled
	enabled map[string]bool
	strict  bool // every choice follows the theme, and revisions have no defect
	hosts   int
	jobs    map[string]jobText // the last one that was submitted, by name
	lines   []string
}

// jobText is a job as a history has it.
type jobText struct {
	size     int
	fields   []string
	shape    []string
	behavior string
}

func (j jobText) String() string {
	return fmt.Sprintf("{%s} %s %s", strings.Join(j.fields, ", "), strings.Join(j.shape, " "), j.behavior)
}

// generate returns the history of a seed.
func generate(seed uint64) []string {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 0)), enabled: map[string]bool{}, jobs: map[string]jobText{}}
	g.theme = strings.FieldsFunc(themes[seed%uint64(len(themes))], func(r rune) bool { return r == '|' })
	g.share = 0.3 * g.Float64()
	g.hosts = 2 + g.IntN(2)
	nodes, jobs := 1, 1+g.IntN(5)/4
	if len(g.theme) == 0 {
		g.share += 0.2
		g.hosts += g.IntN(2)
	}
	if len(g.theme) == 0 || g.has(tiers) || g.has(batch) {
		jobs = 3
	}
	options := g.choose("|snapshot=10")
	if seed%threeNodes == 0 {
		nodes = 3
		if seed%(10*threeNodes) != 5*threeNodes {
			options += " raft=slow"
		}
	}
	g.addf("cluster nodes=%d hosts=%d %s", nodes, g.hosts, options)
	var candidates []string
	for _, opening := range openings {
		if slices.Contains(g.theme, opening.part) {
			candidates = append(candidates, opening.lines)
		}
	}
	round := int(seed / uint64(len(themes)) % 1000)
	g.strict = len(candidates) > 0 && round%2 == 0
	for _, name := range []string{"a", "b", "c"}[:jobs] {
		g.jobs[name] = g.newJob(name)
		g.addf("dewar job create %s %s", name, g.jobs[name])
	}
	if slices.Contains(g.theme, "BACKLOG") {
		g.addLines("a", "wait 7s;"+backlog)
	}
	if g.strict {
		g.addLines("a", "wait 2m;"+candidates[round/2%len(candidates)])
		g.strict = false
	}
	actions := 3 + g.IntN(10)
	interruptions := map[int][]string{} // by the action that they follow
	for _, outage := range outages {
		if seed%outage.nth == 0 {
			i := g.IntN(actions)
			interruptions[i] = append(interruptions[i], g.choose("|wait 1s|wait 7s|wait 20s"), g.choose(outage.choices))
		}
	}
	for i := range actions {
		g.addf("%s", g.choose("|wait 1s|wait 7s|wait 20s|wait 20s|wait 50s|wait 50s|wait 2m|wait 4m"))
		g.act()
		g.addLines("a", strings.Join(interruptions[i], ";"))
	}
	if g.IntN(2) == 0 {
		g.addLines("a", "wait 2m;advise NAME")
	}
	for _, ending := range endings {
		if slices.Contains(g.theme, ending.part) && g.IntN(2) == 0 {
			g.addLines("a", ending.lines)
		}
	}
	if len(g.theme) == 0 && g.IntN(2) == 0 { // while a task is pending, offers return slowly
		const fields = " {instances: 2, service: true} cpu=0.01 checks=no"
		g.lines = slices.Insert(g.lines, 1, "dewar job create x {service: true} cpu=9", "wait 7s", "dewar job create y"+fields, "dewar job create z"+fields)
	}
	return g.lines
}

func (g *generator) addf(format string, args ...any) {
	if words := strings.Fields(fmt.Sprintf(format, args...)); len(words) > 0 {
		g.lines = append(g.lines, strings.Join(words, " "))
	}
}

func (g *generator) isInTheme(text string) bool {
	return slices.ContainsFunc(g.theme, func(part string) bool { return strings.Contains(text, part) })
}

// has reports whether the history has a feature.
func (g *generator) has(feature string) bool {
	if _, decided := g.enabled[feature]; !decided {
		g.enabled[feature] = g.isInTheme(feature) || g.Float64() < g.share
	}
	return g.enabled[feature]
}

// choose returns one of the choices of a feature.
func (g *generator) choose(feature string) string {
	choices := strings.Split(feature, "|")
	if g.isInTheme(feature) && (g.strict || g.IntN(5) > 0) {
		choices = slices.DeleteFunc(choices, func(choice string) bool { return !g.isInTheme(choice) })
	}
	return choices[g.IntN(len(choices))]
}

// some returns a choice for most of the features that the history has.
func (g *generator) some(features ...string) (chosen []string) {
	for _, feature := range features {
		if (g.strict && g.isInTheme(feature)) || (g.has(feature) && g.IntN(5) > 0) {
			chosen = append(chosen, g.choose(feature))
		}
	}
	return chosen
}

func (g *generator) newJob(name string) jobText {
	j := jobText{size: 1, fields: g.some(jobFeatures...), shape: g.some(taskFeatures...), behavior: g.newBehavior(5)}
	if name == "c" || g.IntN(8) == 0 {
		j.fields = append(j.fields, g.some(tiers)...)
	}
	settings := g.some(updateFeatures...)
	if g.has("instances: all") && (g.isInTheme("instances: all") || g.IntN(3) == 0) {
		j.fields = append(j.fields, "instances: all")
	} else {
		instances := g.choose("instances: 1|instances: 2|instances: 3|instances: 4")
		j.size, _ = strconv.Atoi(strings.TrimPrefix(instances, "instances: "))
		j.fields = append(append(j.fields, instances), g.some(constraints)...)
		if g.has(storage) && (name == "a" || g.IntN(3) == 0) {
			j.shape = append(j.shape, g.choose(storage))
		} else {
			settings = append(settings, g.some("overlap: true")...)
		}
		if name == "c" && g.has(batch) {
			j.fields = append(j.fields, g.choose(batch))
			j.behavior = "restart=no " + g.choose("exit=30s status=0|exit=10s|exit=7m status=0")
			return j
		}
	}
	settings = append(settings, g.choose("watch: 10s|watch: 10s|watch: 45s|watch: 0s"), g.choose("start_timeout: 1m|start_timeout: 90s|start_timeout: 4m"))
	j.fields = append(append(j.fields, g.some(policies)...), "service: true", "update_config: {"+strings.Join(settings, ", ")+"}")
	return j
}

// newBehavior returns the hidden behavior of a revision, which has a defect once in odds times.
func (g *generator) newBehavior(odds int) string {
	behavior := fmt.Sprintf("v=%d %s", len(g.lines), g.choose("|ready=3s|ready=12s|ready=40s"))
	if !g.strict && (g.IntN(odds) == 0 || (g.isInTheme(defects) && g.IntN(3) == 0)) {
		behavior += " " + g.choose(defects)
	}
	return behavior
}

// act adds the line of one action.
func (g *generator) act() {
	name := g.choose(strings.Join(slices.Sorted(maps.Keys(g.jobs)), "|"))
	features := slices.DeleteFunc(slices.Clone(actionFeatures), func(feature string) bool { return !g.has(feature) })
	if len(features) == 0 || g.IntN(10) == 0 {
		features = actionFeatures[:1]
	} else if preferred := slices.DeleteFunc(slices.Clone(features), func(feature string) bool { return !g.isInTheme(feature) }); len(preferred) > 0 && g.IntN(3) > 0 {
		features = preferred
	}
	g.addLines(name, g.choose(features[g.IntN(len(features))]))
}

// addLines adds lines that are separated by ";", after filling in their placeholders for a job.
func (g *generator) addLines(name, lines string) {
	lines = strings.NewReplacer(
		"NAME", name, "KEY", jobKey(name), "HOST", fmt.Sprint("host", 1+g.IntN(g.hosts)), "INDEX", fmt.Sprint(g.IntN(g.jobs[name].size)), "SIZE", fmt.Sprint(1+g.IntN(4)),
		"JOB", g.jobs[name].String(), "SOON", g.choose("for 3s|for 20s|for 2m"), "LATER", g.choose("||for 20s|for 3m|for 8m"),
	).Replace(lines)
	for line := range strings.SplitSeq(lines, ";") {
		if line != "" && strings.ToUpper(line) == line {
			g.submit(name, line)
		} else {
			g.addf("%s", line)
		}
	}
}

// submit submits a job again: with a new behavior, with other resources, unchanged, or entirely new.
func (g *generator) submit(name, change string) {
	j := g.jobs[name]
	switch text := j.String(); {
	case change == "REPLACE":
		j = g.newJob(name)
	case change == "UPDATE" && strings.Contains(text, "service"):
		j.behavior = g.newBehavior(3)
	case change == "RESHAPE":
		j.shape = g.some(taskFeatures...)
		if !strings.Contains(text, "overlap") && !strings.Contains(text, "instances: all") && g.IntN(2) == 0 {
			j.shape = append(j.shape, g.some(storage)...)
		}
	}
	g.jobs[name] = j
	command := g.choose("update NAME|update NAME|update NAME|update NAME|update NAME|update NAME|update --wait --timeout 3m NAME|update NAME/0")
	if change == "REPEAT" {
		command = g.choose("update NAME|update --wait --timeout 3m NAME|update --wait --timeout 3m NAME|create NAME")
	}
	g.addf("dewar job %s %s", strings.Replace(command, "NAME", name, 1), j)
}
