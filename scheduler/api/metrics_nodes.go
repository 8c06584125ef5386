package api

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// peerScrapeTimeout limits how long a scrape of the leader waits for the other nodes.
const peerScrapeTimeout = time.Second

// nodeCollector reports the disk space and certificates of this node and, on the leader, the lag of every node.
type nodeCollector struct{ metricSource }

var (
	diskFree     = prometheus.NewDesc("dewar_scheduler_disk_free_bytes", "Free space on the file system of the data directory; 0 if it is out of inodes.", nil, nil)
	diskRequired = prometheus.NewDesc("dewar_scheduler_disk_required_bytes", "Free space that this node requires to record changes.", nil, nil)
	nodeLag      = prometheus.NewDesc("dewar_scheduler_node_lag_entries", "Log entries that a reachable node has yet to apply. Only the leader reports it.", []string{"node"}, nil)

	certificateExpiry = prometheus.NewDesc("dewar_scheduler_certificate_expiry_timestamp_seconds", "When the certificate of the node or of the ca expires.", []string{"certificate"}, nil)
	certificateError  = prometheus.NewDesc("dewar_scheduler_certificate_error", "1 if the certificate files are invalid. The log has the reason.", nil, nil)
)

// Describe implements prometheus.Collector.
func (c nodeCollector) Describe(ch chan<- *prometheus.Desc) {
	ch <- diskFree
	ch <- diskRequired
	ch <- nodeLag
	ch <- certificateExpiry
	ch <- certificateError
}

// Collect implements prometheus.Collector.
func (c nodeCollector) Collect(ch chan<- prometheus.Metric) {
	if disk := c.node.Disk(); disk != nil {
		ch <- prometheus.MustNewConstMetric(diskFree, prometheus.GaugeValue, float64(disk.Free))
		ch <- prometheus.MustNewConstMetric(diskRequired, prometheus.GaugeValue, float64(disk.Required))
	}
	if status := c.node.Certificate(); status != nil {
		for certificate, expiry := range status.Expiries() {
			ch <- prometheus.MustNewConstMetric(certificateExpiry, prometheus.GaugeValue, float64(expiry.Unix()), certificate)
		}
		invalid := 0.0
		if status.Problem != "" {
			invalid = 1
		}
		ch <- prometheus.MustNewConstMetric(certificateError, prometheus.GaugeValue, invalid)
	}
	if !c.node.IsLeader() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), peerScrapeTimeout)
	defer cancel()
	for _, p := range c.reader.Peers(ctx) {
		if p.Trouble == "" {
			ch <- prometheus.MustNewConstMetric(nodeLag, prometheus.GaugeValue, float64(p.Lag), p.ID)
		}
	}
}
