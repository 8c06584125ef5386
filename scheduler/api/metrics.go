package api

import (
	"net/http"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
)

// requestMetrics holds the HTTP request metrics.
type requestMetrics struct {
	requests *prometheus.CounterVec
	seconds  *prometheus.HistogramVec
}

func (m *requestMetrics) observe(r *route, code int, elapsed time.Duration) {
	m.requests.WithLabelValues(r.method, r.path, strconv.Itoa(code)).Inc()
	if _, streaming := r.out.(stream); !streaming {
		m.seconds.WithLabelValues(r.method, r.path).Observe(elapsed.Seconds())
	}
}

// metricSource is where the collectors get their values.
type metricSource struct {
	svc    *service.Service
	node   *service.Node
	reader *service.Reader
}

func newMetrics(source metricSource) (*requestMetrics, http.Handler) {
	c := &requestMetrics{
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "dewar_scheduler_requests_total", Help: "HTTP requests served.",
		}, []string{"method", "path", "code"}),
		seconds: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "dewar_scheduler_request_seconds", Help: "Time to serve an HTTP request.",
			Buckets: []float64{.001, .005, .02, .05, .2, 1, 5},
		}, []string{"method", "path"}),
	}
	r := prometheus.NewRegistry()
	r.MustRegister(c.collectors(source)...)
	r.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return c, promhttp.HandlerFor(r, promhttp.HandlerOpts{MaxRequestsInFlight: 4})
}

// collectors returns the collectors of all dewar_scheduler metrics.
func (m *requestMetrics) collectors(source metricSource) []prometheus.Collector {
	return []prometheus.Collector{
		m.requests,
		m.seconds,
		stateCollector{source},
		nodeCollector{source},
		agentCollector{source},
		slaCollector{source},
		jobCollector{source},
		restartCollector{source},
		changeCollector{source},
	}
}

func (c *call) serveMetrics() (any, error) {
	c.metricsHandler.ServeHTTP(c.w, c.r)
	return nil, errResponseWritten
}

// stateCollector computes metrics of the current state at scrape time.
type stateCollector struct{ metricSource }

var (
	leaderDesc         = prometheus.NewDesc("dewar_scheduler_leader", "1 if this node is the leader.", nil, nil)
	mesosConnectedDesc = prometheus.NewDesc("dewar_scheduler_mesos_connected", "1 if the leader is connected to the Mesos master, 0 if not. Only the leader reports it.", nil, nil)
	ageDesc            = prometheus.NewDesc("dewar_scheduler_age_seconds", "Time since the last contact with the leader, or since the state was last current if the node is behind.", nil, nil)
	eventsDesc         = prometheus.NewDesc("dewar_scheduler_events_total", "Events applied to the state.", nil, nil)
	jobsDesc           = prometheus.NewDesc("dewar_scheduler_jobs", "Number of jobs.", nil, nil)
	invalidTokensDesc  = prometheus.NewDesc("dewar_scheduler_token_file_invalid_lines", "Lines of the token file that are ignored because they are invalid. The log names them.", nil, nil)
	instancesDesc      = prometheus.NewDesc("dewar_scheduler_instances", "Instances by the status of their newest task.", []string{"status"}, nil)
)

// Describe implements prometheus.Collector.
func (c stateCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{leaderDesc, mesosConnectedDesc, ageDesc, eventsDesc, jobsDesc, invalidTokensDesc, instancesDesc} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c stateCollector) Collect(ch chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, value float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, labels...)
	}
	contactAge := c.node.Age()
	leading := 0.0
	if contactAge == 0 {
		leading = 1
	}
	gauge(leaderDesc, leading)
	gauge(ageDesc, contactAge.Seconds())
	if mesos := c.node.MesosStatus(); mesos == v1.Connected {
		gauge(mesosConnectedDesc, 1)
	} else if mesos != "" {
		gauge(mesosConnectedDesc, 0)
	}
	gauge(invalidTokensDesc, float64(c.svc.InvalidTokenLines()))
	numJobs := 0
	byStatus := map[fsm.Status]int{}
	cursor := c.reader.View(func(state *fsm.State) {
		numJobs = len(state.Jobs)
		for key := range state.Jobs {
			for status, n := range state.Counts(key) {
				byStatus[status] += n
			}
		}
	})
	ch <- prometheus.MustNewConstMetric(eventsDesc, prometheus.CounterValue, float64(cursor))
	gauge(jobsDesc, float64(numJobs))
	for _, status := range fsm.Statuses {
		gauge(instancesDesc, float64(byStatus[status]), string(status))
	}
}
