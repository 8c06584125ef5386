package why

import (
	"crypto/x509"
	"encoding/pem"
	"regexp"
	"slices"
	"time"

	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/format"
)

var tlsErrorRE = regexp.MustCompile(`(?i)(ssl|tls|x509|cert).*(handshake|verif|expired)`)

// explainCertificates reports the expired certificates among the files that v was launched with,
// if the output has a TLS error. v is the failing task or a peer.
func (x *explainer) explainCertificates(o output, v *taskdir.View) {
	isTLSError := func(l taskdir.Line) bool { return tlsErrorRE.MatchString(l.Text) }
	// A proxy logs the error once and then keeps logging requests, so old lines count.
	if v.Launch == nil || !slices.ContainsFunc(slices.Concat(o.streams...), isTLSError) {
		return
	}
	for _, f := range v.Launch.Task.Files {
		if expiry := certificateExpiry(f.Content); !expiry.IsZero() && expiry.Before(o.end) {
			age := format.Duration(time.Unix(0, x.now.Wall).Sub(expiry))
			x.addf("warning", "the certificate %s that task %s was launched with expired %s ago", f.Path, v.ID, age)
		}
	}
}

// certificateExpiry returns when a PEM file's leaf certificate or, in a CA bundle, its last valid
// certificate expires. It returns the zero time if there is none.
func certificateExpiry(content string) (expiry time.Time) {
	for block, rest := pem.Decode([]byte(content)); block != nil; block, rest = pem.Decode(rest) {
		switch cert, err := x509.ParseCertificate(block.Bytes); {
		case err != nil: // such as a key
		case !cert.IsCA:
			return cert.NotAfter
		case cert.NotAfter.After(expiry):
			expiry = cert.NotAfter
		}
	}
	return expiry
}
