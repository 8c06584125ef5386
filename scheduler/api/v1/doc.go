// Package v1 defines the JSON request and response types of version 1 of the
// scheduler's API. openapi.json describes the same API for other languages; a test
// in scheduler/api keeps it consistent with the types and the routes.
//
// The package is public: a change to its exported names requires an upgrade step in the changelog.
//
// These are the main routes, with their response types, required roles and request bodies:
//
//	GET    /v1/jobs?job=GLOB                       Jobs         read
//	POST   /v1/jobs                                Done         deploy   a job file of one job
//	GET    /v1/jobs/{role}/{environment}/{name}    JobStatus    read
//	GET    …/config                                a job file   read
//	GET    …/history                               Tasks        read
//	GET    …/why?instance=N                        Why          read
//	POST   …/logs                                  LogBatch…    deploy   LogQuery
//	POST   …/diff                                  Diff         read     a job file of one job
//	POST   …/scale                                 Done         deploy   Scale
//	POST   …/restart                               Done         deploy   Restart
//	POST   …/restart/cancel                        Done         deploy   Reason
//	POST   …/kill                                  Done         deploy   Kill
//	POST   …/update?instances=0,3&reason=…         Done         deploy   a job file of one job
//	POST   …/update/{action}                       Done         deploy   Reason
//	GET    …/updates                               Updates      read
//	GET    …/cron?next=N                           Cron         read
//	POST   …/cron/{action}                         Done         deploy   Reason
//	POST   /v1/deployments/changes                 Deployment   deploy   DeploymentQuery
//	POST   /v1/deployments/finish                  Done         deploy   DeploymentFinish
//	GET    /v1/quotas?role=…                       Quotas       read
//	PUT    /v1/quotas/{role}                       Quota        admin    Resources
//	GET    /v1/tasks?job=GLOB&agent=…&status=…     Tasks        read
//	GET    /v1/tasks/{id}                          Task         read
//	GET    /v1/agents   /v1/offers                 Agents, Offers
//	GET    /v1/events?after=CURSOR&job=GLOB        a stream of Event (SSE)
//	GET    /v1/cluster                             Cluster      read
//	POST   /v1/cluster/peers                       Cluster      admin    Peer
//	DELETE /v1/cluster/peers/{id}                  Cluster      admin
//	GET    /v1/cluster/backup                      JSON lines   admin
//	PUT    /v1/cluster/backup                      Cluster      admin    JSON lines
//	GET    /health   /leader   /metrics            without /v1
//
// A job is submitted as a job file, in YAML or JSON ({jobs: [...]}), and is stored
// in that form: templates that are bound at launch remain in its strings.
//
// Every mutating request may carry an Idempotency-Key header. A retry with the same
// key gets the same response and is not applied twice.
//
// A rejected request gets a 4xx status with a Refusal, and has no effect.
//
// The package contains no server or client logic.
package v1
