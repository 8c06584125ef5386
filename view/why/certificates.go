package why

import (
	"crypto/x509"
	"encoding/pem"
	"regexp"
	"slices"
	"time"

	"github.com/dewarhq/dewar/task/logscan"
	"github.com/dewarhq/dewar/view/format"
)

var tlsErrorRE = regexp.MustCompile(`(?i)(ssl|tls|x509|cert).*(handshake|verif|expired)`)

// explainCertificates reports the expired certificates among the files that the task was launched with or
// that its definitionText names, if there is a TLS error.
func (x *explainer) explainCertificates(o *output, definition string) {
	if !x.hasTLSError(o) {
		return
	}
	v := x.view
	seen := make(map[string]bool)
	check := func(name, content string) {
		if expiry := certificateExpiry(content); !seen[content] && !expiry.IsZero() && expiry.Before(o.end) {
			x.addf("warning", "the certificate %s of task %s expired %s ago", name, v.ID, format.Duration(time.Unix(0, x.now.Wall).Sub(expiry)))
		}
		seen[content] = true
	}
	for _, file := range v.Launch.Task.Files {
		check(file.Path, file.Content)
	}
	files := newPathReader(v)
	for i := range v.State.Processes {
		for _, path := range namedPaths(v, pathRE, v.State.Processes[i].Name, definition) {
			check(path, files.readOnce(path))
		}
	}
}

// hasTLSError searches the explanation so far, which quotes the probes, and the output of a run. A proxy logs
// the error once and then keeps logging requests, so old lines count.
func (x *explainer) hasTLSError(o *output) bool {
	for _, s := range o.streams {
		if slices.ContainsFunc(s.Lines(), func(l logscan.Line) bool { return tlsErrorRE.MatchString(l.Text) }) {
			return true
		}
	}
	return tlsErrorRE.MatchString(x.format(x.Report().Details))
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
