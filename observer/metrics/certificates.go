package metrics

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/dewarhq/dewar/internal/mtls"
	"github.com/dewarhq/dewar/supervisor/metrics"
)

// WithCertificates adds the metrics of certificates, which may be nil, to those of g. Unlike
// prometheus.Gatherers, it does not validate every series of g again.
func WithCertificates(g prometheus.Gatherer, certificates *mtls.Loader) prometheus.Gatherer {
	return prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		gathered, err := g.Gather()
		status := certificates.Status()
		if status == nil {
			return gathered, err
		}
		invalid := 0.0
		if status.Problem != "" {
			invalid = 1
		}
		var families familySet
		errs := []error{err, families.add(sample{metrics.CertificateError, invalid, nil})}
		for certificate, expiry := range status.Expiries() {
			errs = append(errs, families.add(sample{metrics.CertificateExpiry, float64(expiry.Unix()), []string{certificate}}))
		}
		sorted, err := families.sorted()
		return append(gathered, sorted...), errors.Join(append(errs, err)...)
	})
}
