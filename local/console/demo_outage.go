package console

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/file"
	"github.com/dewarhq/dewar/view/format"
)

// outageJobKey is the key of outageJob.
const outageJobKey = "dewar/demo/catalog"

// outageJob is a service whose liveness check depends on the demo's database.
const outageJob = `
jobs:
  - name: catalog
    role: dewar
    environment: demo
    cluster: local
    service: true
    instances: 4
    restart_budget: {max_unavailable: 1}
    task:
      resources: {cpu: 0.1, ram: 64MB, disk: 16MB}
      processes:
        - name: serve
          cmdline: exec sleep 86400
          restart: always
          min_duration: 1s
          checks:
            - name: db
              http: {port: "{{database}}", path: /}
              interval: 500ms
              initial_interval: 0s
              timeout: 10s
              max_consecutive_failures: 1
`

// demoDatabase stands in for a dependency that all instances of a service share.
type demoDatabase struct{ down atomic.Bool }

func (db *demoDatabase) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	if db.down.Load() {
		http.Error(w, "too many connections", http.StatusServiceUnavailable)
	}
}

// runOutage creates a service with a restart budget, makes its database fail, and checks that the
// service stays up and recovers. It then kills the service.
func (d *recoveryDemo) runOutage(ctx context.Context) (outcome string, err error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", fmt.Errorf("start the demo's database: %w", err)
	}
	db := new(demoDatabase)
	server, served := &http.Server{Handler: db, ReadHeaderTimeout: time.Minute}, make(chan struct{})
	go func() {
		defer close(served)
		_ = server.Serve(listener) // returns only after Close
	}()
	defer func() {
		err = errors.Join(err, server.Close())
		<-served
	}()
	if err := d.createOutageJob(ctx, listener.Addr().(*net.TCPAddr).Port); err != nil {
		return "", notRecovered(ctx, err.Error())
	}
	defer func() { err = errors.Join(err, d.killOutageJob(ctx)) }()
	return d.failDatabase(ctx, db)
}

func (d *recoveryDemo) failDatabase(ctx context.Context, db *demoDatabase) (string, error) {
	allReady := func(j *v1.JobStatus) bool { return j.Health.Ready == j.Instances }
	if d.awaitOutageJob(ctx, allReady) == nil {
		return "", notRecovered(ctx, outageJobKey+" did not start")
	}
	d.report("the database of "+outageJobKey+" is down, so all instances fail their liveness check", true)
	start := time.Now()
	db.down.Store(true)
	during := d.awaitOutageJob(ctx, func(j *v1.JobStatus) bool {
		return j.Health.Ready == 0 && j.Health.Restarts > 0 && j.Health.Degraded >= j.Instances-1
	})
	if during == nil {
		return "", notRecovered(ctx, outageJobKey+" did not stay listed")
	}
	d.report(fmt.Sprintf("the restart budget lets 1 instance restart; %d keep serving", during.Health.Degraded), true)
	if !pause(ctx) {
		return "", nil
	}
	db.down.Store(false)
	outage := time.Since(start)
	after := d.awaitOutageJob(ctx, allReady)
	if after == nil {
		return "", notRecovered(ctx, outageJobKey+" is not ready after its database has returned")
	}
	undisturbed := slices.DeleteFunc(slices.Clone(after.Each), func(i v1.Instance) bool { return i.Health == nil || i.Health.Restarts > 0 })
	return fmt.Sprintf("%d of %d instances served throughout the %s outage", len(undisturbed), after.Instances, format.Duration(outage)), nil
}

// awaitOutageJob waits until the status of outageJob satisfies cond. It returns nil on timeout.
func (d *recoveryDemo) awaitOutageJob(ctx context.Context, cond func(*v1.JobStatus) bool) (found *v1.JobStatus) {
	statuses := d.await(ctx, func(statuses []v1.JobStatus) bool {
		i := slices.IndexFunc(statuses, func(j v1.JobStatus) bool { return j.Key == outageJobKey })
		if i < 0 {
			return false
		}
		found = &statuses[i]
		return found.Health != nil && cond(found)
	})
	if statuses == nil {
		return nil
	}
	return found
}

func (d *recoveryDemo) createOutageJob(ctx context.Context, databasePort int) error {
	f, err := file.Parse("demo.yaml", []byte(outageJob))
	if err != nil {
		return err
	}
	contents, err := f.Jobs(task.Bindings{"database": fmt.Sprint(databasePort)})
	if err != nil {
		return err
	}
	_, err = d.client.CreateJob(ctx, contents.Entries[0].Job)
	return err
}

// killOutageJob kills outageJob if it exists. In a cluster with --dir, it may be left from a demo
// that was interrupted.
func (d *recoveryDemo) killOutageJob(ctx context.Context) error {
	_, err := d.client.KillJob(ctx, outageJobKey, v1.Kill{Reason: "the demo is over"})
	if status, ok := errors.AsType[*client.StatusError](err); ctx.Err() != nil || ok && status.Code == http.StatusNotFound {
		return nil
	}
	return err
}
