package why

import (
	"crypto/x509"
	"encoding/pem"
	"regexp"
	"time"

	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/format"
)

var tlsErrorRE = regexp.MustCompile(`(?i)(ssl|tls|x509|cert).*(handshake|verif|expired)`)

// explainCertificates reports the expired certificates among the files that v was launched with
// or names, if there is a TLS error. v is the failing task or a peer.
func (x *explainer) explainCertificates(f *failure, v *taskdir.View) {
	// A proxy logs the error once and then keeps logging requests, so old lines count.
	if !tlsErrorRE.MatchString(f.errors + f.log) {
		return
	}
	seen := make(map[string]bool)
	check := func(name, content string) {
		if expiry := certificateExpiry(content); !seen[content] && !expiry.IsZero() && expiry.Before(f.end) {
			x.addf("warning", "the certificate %s of task %s expired %s ago", name, v.ID, format.Duration(time.Unix(0, x.now.Wall).Sub(expiry)))
		}
		seen[content] = true
	}
	for _, file := range v.Launch.Task.Files {
		check(file.Path, file.Content)
	}
	definition := definitionText(v)
	files := newPathReader(v)
	for i := range v.State.Processes {
		for _, path := range namedPaths(v, pathRE, v.State.Processes[i].Name, definition) {
			check(path, files.readOnce(path))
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
