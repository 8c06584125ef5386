package api

import (
	"net/http"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/service"
)

// route is one operation of the API.
type route struct {
	method, path string
	minRole      service.Role
	leaderOnly   bool   // followers redirect to the leader
	description  string // one sentence, for the OpenAPI document
	query        []parameter
	in           any // a value of the body's type, jobFile{} or stream{}; nil means no body
	out          any // like in, for the response
	serve        func(*call) (any, error)
}

type parameter struct{ name, description string }

type (
	jobFile struct{} // a file with one job as users write it, in YAML or JSON
	stream  struct{} // lines of text
)

const (
	jobPattern  = "/v1/jobs/{role}/{environment}/{name}"
	clusterPath = "/v1/cluster"
)

var jobParameter = parameter{"job", "pattern of job keys, with * and ? as wildcards (example: www/prod/*)"}

var versionParameter = parameter{"if_version", "the version in a diff; respond with 409 if the job has since got a configuration other than that one or the submitted one"}

// routes lists all operations.
var routes = []route{
	{http.MethodGet, "/v1/jobs", service.Read, false, "Lists jobs. One-off jobs are included only if the pattern contains .exec.", []parameter{jobParameter}, nil, v1.Jobs{}, (*call).listJobs},
	{http.MethodPost, "/v1/jobs", service.Deploy, true, "Creates a job, or starts a terminated one again.", []parameter{{"check", "if true, only validate the request"}, versionParameter}, jobFile{}, v1.Done{}, (*call).createJob},
	{http.MethodGet, jobPattern, service.Read, false, "Returns the state of a job and its instances. Browsers (Accept: text/html) get plain text.", nil, nil, v1.JobStatus{}, (*call).jobStatus},
	{http.MethodDelete, jobPattern, service.Deploy, true, "Removes a stopped job, with its revisions and task history.", []parameter{{"reason", "reason to record with the removal"}}, nil, v1.Done{}, (*call).removeJob},
	{http.MethodGet, jobPattern + "/config", service.Read, false, "Returns the current configuration as a job file with one job. For the read role, each value in env and headers is replaced with \"set\", and credentials in URLs are hidden.", nil, nil, jobFile{}, (*call).jobConfig},
	{http.MethodGet, jobPattern + "/history", service.Read, false, "Lists the retained tasks of a job with all their events, newest first.",
		[]parameter{{"instance", "list only the tasks of this instance"}}, nil, v1.Tasks{}, (*call).jobHistory},
	{http.MethodGet, jobPattern + "/why", service.Read, true, "Explains the state of instances.",
		[]parameter{{"instance", "explain only this instance; default: all that are not healthy, or whose replacement is blocked"},
			{"inspect", "if true, also explain up to ten tasks on their hosts"}}, nil, v1.Why{}, (*call).explainJob},
	{http.MethodPost, jobPattern + "/logs", service.Deploy, false, "Streams the logs of a job's instances, merged by time, as JSON lines that are each a LogBatch. To resume an interrupted response on any node, repeat the request with the cursor that its batches add up to.", nil, v1.LogQuery{}, stream{}, streaming((*call).streamLogs)},
	{http.MethodPost, jobPattern + "/diff", service.Read, false, "Compares a job file with the current configuration. For the read role, hidden values are not compared.", nil, jobFile{}, v1.Diff{}, (*call).diffJob},
	{http.MethodPost, jobPattern + "/scale", service.Deploy, true, "Changes the number of instances.", nil, v1.Scale{}, v1.Done{}, (*call).scaleJob},
	{http.MethodPost, jobPattern + "/restart", service.Deploy, true, "Replaces the tasks of instances, in batches.", nil, v1.Restart{}, v1.Done{}, jobOperation((*service.Service).Restart)},
	{http.MethodPost, jobPattern + "/restart/cancel", service.Deploy, true, "Ends the restart in progress.", nil, v1.Reason{}, v1.Done{}, jobOperation((*service.Service).CancelRestart)},
	{http.MethodPost, jobPattern + "/kill", service.Deploy, true, "Stops instances.", nil, v1.Kill{}, v1.Done{}, jobOperation((*service.Service).Kill)},
	{http.MethodPost, jobPattern + "/exec", service.Deploy, true, "Runs a command once, in a one-off job that is derived from this one. The response has its key, and its logs have the command's output and exit status.", nil, v1.Exec{}, v1.Done{}, jobOperation((*service.Service).Exec)},
	{http.MethodPost, jobPattern + "/keepalive", service.Deploy, true, "Keeps a one-off job from being stopped for another two minutes.", nil, nil, v1.Done{}, (*call).keepAlive},
	{http.MethodPost, jobPattern + "/update", service.Deploy, true, "Starts a rolling update to the configuration in a job file, as specified by its update_config.",
		[]parameter{{"instances", "update only these instances, and keep the instance count (example: 0,3)"}, {"reason", "reason to record with the update"},
			versionParameter, {"canary_if_replacing", "if true, an update that only adds or removes instances has no canary"},
			{"keep_empty", "if true, a service that was scaled to 0 gets the configuration, but no instances"}}, jobFile{}, v1.Done{}, (*call).updateJob},
	{http.MethodPost, jobPattern + "/update/{action}", service.Deploy, true, "Controls the update in progress. The action is pause, resume, abort, rollback or pulse.",
		[]parameter{{"force", "if true, resume although canaries or other updated instances have failed"}}, v1.Reason{}, v1.Done{}, (*call).controlUpdate},
	{http.MethodGet, jobPattern + "/quotation", service.Deploy, false, "Returns the lines of a task's logs that explain its failure, with its secrets masked, or status 404 if its host's observer cannot quote them.",
		[]parameter{{"task", "the ID of the task"}, {"process", "the process that has failed, which is quoted first"}}, nil, v1.Quotation{}, (*call).getTaskQuotation},
	{http.MethodGet, jobPattern + "/updates", service.Read, false, "Lists the retained updates of a job, newest first.", nil, nil, v1.Updates{}, (*call).listUpdates},
	{http.MethodGet, jobPattern + "/revisions", service.Read, false, "Lists the retained revisions of a job, newest first.", []parameter{{"diff", "if true, include the changes of each revision"}}, nil, v1.Revisions{}, (*call).listRevisions},
	{http.MethodPost, jobPattern + "/revert", service.Deploy, true, "Starts a rolling update to an earlier revision, by default keeping the instance count.", []parameter{versionParameter}, v1.Revert{}, v1.Done{}, jobOperation((*service.Service).Revert)},
	{http.MethodGet, jobPattern + "/cron", service.Read, false, "Returns the schedule of a cron job, its next run times and its last runs.",
		[]parameter{{"next", "number of upcoming run times to return; default: 5"}}, nil, v1.Cron{}, (*call).cronStatus},
	{http.MethodPost, jobPattern + "/cron/{action}", service.Deploy, true, "Controls a cron job. The action is start (run it now), pause, resume, or deschedule (remove the schedule, and let a run in progress finish).", nil, v1.Reason{}, v1.Done{}, (*call).controlCron},
	{http.MethodPost, "/v1/deployments/changes", service.Deploy, true, "Lists the changes of an unfinished deployment, whose requests had the header Dewar-Deployment.", nil, v1.DeploymentQuery{}, v1.Deployment{}, clusterOperation((*service.Service).DeploymentChanges)},
	{http.MethodPost, "/v1/deployments/finish", service.Deploy, true, "Makes the changes of deployments to some jobs final, so that they are no longer listed.", nil, v1.DeploymentFinish{}, v1.Done{}, clusterOperation((*service.Service).FinishDeployment)},
	{http.MethodGet, "/v1/quotas", service.Read, false, "Lists the quotas of job roles, and how much of them their preferred jobs and reservations use.", []parameter{{"role", "return only the quota of this role"}}, nil, v1.Quotas{}, (*call).listQuotas},
	{http.MethodPut, "/v1/quotas/{role}", service.Admin, true, "Sets the quota of a job role. A quota without any limit is removed.", nil, v1.Resources{}, v1.Quota{}, (*call).setQuota},
	{http.MethodPut, "/v1/quotas", service.Admin, true, "Sets a quota, like PUT /v1/quotas/{role}, for a stored role that cannot be written in a path.", []parameter{{"role", "the role"}}, v1.Resources{}, v1.Quota{}, (*call).setQuota},
	{http.MethodGet, "/v1/tasks", service.Read, false, "Lists tasks, newest first.", []parameter{jobParameter,
		{"status", "a task status such as RUNNING, or active for all that have not terminated"}, {"agent", "agent ID or host name"},
		{"limit", "maximum number of tasks; default: 1000"}}, nil, v1.Tasks{}, (*call).listTasks},
	{http.MethodGet, "/v1/tasks/{id}", service.Read, false, "Returns a task with all its events.", nil, nil, v1.Task{}, (*call).getTask},
	{http.MethodGet, "/v1/tasks/{id}/runs", service.Read, false, "Returns the recent runs of a task's processes, or status 404 if its host's observer cannot report them.", nil, nil, v1.TaskRuns{}, (*call).getTaskRuns},
	{http.MethodGet, "/v1/volumes", service.Read, false, "Lists the persistent volumes, including unused ones.", []parameter{jobParameter, {"usage", "if true, measure their used and free space on the hosts"}}, nil, v1.Volumes{}, (*call).listVolumes},
	{http.MethodDelete, "/v1/volumes/{id}", service.Deploy, true, "Deletes a volume and its data. Its instance must be stopped.",
		[]parameter{{"abandon", "if true, only forget the volume, because its host is lost; its instance then gets an empty one"}}, nil, v1.Done{}, (*call).removeVolume},
	{http.MethodPost, "/v1/volumes/{id}/use", service.Deploy, true, "Makes an instance use one of its unused volumes, and restarts it.", nil, nil, v1.Done{}, (*call).useVolume},
	{http.MethodPost, "/v1/volumes/confirm", service.Deploy, true, "Allows instances without a known volume to get an empty one after a backup was restored.", nil, v1.VolumeConfirmation{}, v1.Done{}, clusterOperation((*service.Service).ConfirmVolumes)},
	{http.MethodGet, "/v1/usage", service.Read, false, "Measures the CPU, memory and disk usage of running tasks, through the observers on their hosts. Hosts that do not respond within two seconds are listed as problems.",
		[]parameter{jobParameter, {"instances", "measure only these instances (example: 0,3)"}}, nil, v1.Usage{}, (*call).measureUsage},
	{http.MethodGet, "/v1/agents", service.Read, false, "Lists the agents. Only the leader knows those that have run no task recently.",
		[]parameter{{"discover", "if true, also list the agents that only the Mesos master knows; requires the admin role and the leader"}}, nil, v1.Agents{}, (*call).listAgents},
	{http.MethodGet, "/v1/endpoints", service.Read, false, "Lists the addresses of serving tasks, for service discovery.", []parameter{jobParameter, {"port", "return only the port with this name"},
		{"all", "true includes the instances that are not listed"}, {"format", "prometheus selects the Prometheus http_sd_config format"}}, nil, v1.Endpoints{}, (*call).endpoints},
	{http.MethodGet, "/v1/offers", service.Read, true, "Lists the outstanding offers.", nil, nil, v1.Offers{}, (*call).listOffers},
	{http.MethodGet, "/v1/events", service.Read, false, "Streams server-sent events whose data is an Event. Secrets in jobs are hidden as in config. The ID of each event is its cursor, so a client that reconnects with Last-Event-ID misses nothing. Status 410 means that the events after the cursor have expired: read the jobs again and continue from their cursor.",
		[]parameter{{"after", "return only the events after this cursor; 0 returns all retained events; default: only new events"}, jobParameter,
			{"no_follow", "if true, stop at the present with an event of type end, which has no data"}}, nil, stream{}, streaming((*call).streamEvents)},
	{http.MethodGet, "/v1/identity", service.Read, false, "Returns the name and permissions of the request's token.", nil, nil, v1.Identity{}, (*call).identity},
	{http.MethodGet, clusterPath, service.Read, false, "Describes the scheduler's nodes.", nil, nil, v1.Cluster{}, (*call).clusterStatus},
	{http.MethodGet, "/v1/cluster/drains", service.Read, false, "Lists the drained and draining hosts, with their remaining tasks.", nil, nil, v1.Drains{}, (*call).listDrains},
	{http.MethodPost, "/v1/cluster/drain", service.Admin, true, "Drains hosts: their tasks are replaced on other hosts, as many at a time as each job's sla_policy allows.", nil, v1.Maintenance{}, v1.Drains{}, clusterOperation((*service.Service).Drain)},
	{http.MethodPost, "/v1/cluster/activate", service.Admin, true, "Returns drained hosts to service.", nil, v1.Activation{}, v1.Drains{}, clusterOperation((*service.Service).Activate)},
	{http.MethodPost, "/v1/cluster/peers", service.Admin, true, "Adds the scheduler node that is waiting at an address.", nil, v1.Peer{}, v1.Cluster{}, clusterOperation((*service.Service).AddPeer)},
	{http.MethodDelete, "/v1/cluster/peers/{id}", service.Admin, true, "Removes a node permanently.", nil, nil, v1.Cluster{}, (*call).removePeer},
	{http.MethodGet, "/v1/cluster/backup", service.Admin, false, "Returns a backup of the entire state as JSON lines.", nil, nil, stream{}, (*call).backup},
	{http.MethodPut, "/v1/cluster/backup", service.Admin, true, "Replaces the entire state with a backup.", nil, stream{}, v1.Cluster{}, (*call).restore},
	{http.MethodGet, "/v1/openapi.json", service.Nobody, false, "Returns the OpenAPI description of this API.", nil, nil, stream{}, (*call).openAPI},
	{http.MethodGet, "/health", service.Nobody, false, "Returns 200 if this node is healthy, and 503 otherwise.", nil, nil, v1.Health{}, (*call).checkHealth},
	{http.MethodGet, "/leader", service.Nobody, false, "Returns 200 if this node is the leader, and 503 otherwise; for load balancers.", nil, nil, v1.Health{}, (*call).checkLeader},
	{http.MethodGet, "/metrics", service.Read, false, "Returns the scheduler's Prometheus metrics.", nil, nil, stream{}, (*call).serveMetrics},
}

// findRoute returns the pattern that matches a request. If the path exists only for other
// methods, it returns those methods.
func findRoute(mux *http.ServeMux, r *http.Request) (pattern string, allowed []string) {
	if _, pattern := mux.Handler(r); pattern != "" {
		return pattern, nil
	}
	for _, method := range []string{http.MethodGet, http.MethodPost, http.MethodPut, http.MethodDelete} {
		other := *r
		other.Method = method
		if _, pattern := mux.Handler(&other); pattern != "" {
			allowed = append(allowed, method)
		}
	}
	return "", allowed
}
