package mtls

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"
)

// Needs states what a daemon requires of its certificate, besides being valid for servers.
type Needs struct {
	Client bool   // the daemon also presents it to other daemons as a client
	Host   string // the name or address under which other daemons verify it; "" if unknown

	// ServerOnly rejects a certificate that is valid for anything else, also at the first load.
	// With the key of a client certificate, an agent could read the logs of all other agents and
	// join the schedulers.
	ServerOnly bool
}

var errNotServerOnly = errors.New("would let this host impersonate a scheduler; use one with only extendedKeyUsage=serverAuth")

// defects returns the result of each check of a certificate, always in the same order. The
// caller prefixes an error with the certificate's name.
//
// Each check prevents failing handshakes. The certificate must be valid now, and allow serverAuth.
// A scheduler with a CA file also needs clientAuth, and one with peers needs the host of that address,
// and a signature of the CA (see checkRenewal).
func (n Needs) defects(c *x509.Certificate, now time.Time) []error {
	var validity, server, client, host error
	switch {
	case now.After(c.NotAfter):
		validity = fmt.Errorf("expired at %s", c.NotAfter.UTC().Format(time.RFC3339))
	case now.Before(c.NotBefore):
		validity = fmt.Errorf("is not valid before %s", c.NotBefore.UTC().Format(time.RFC3339))
	}
	if !allows(c, x509.ExtKeyUsageServerAuth) {
		server = errors.New("lacks extendedKeyUsage=serverAuth, which this node requires to accept connections")
	}
	if n.Client && !allows(c, x509.ExtKeyUsageClientAuth) {
		client = errors.New("lacks extendedKeyUsage=clientAuth, which this node requires to connect to other nodes and observers")
	}
	if n.Host != "" && c.VerifyHostname(n.Host) != nil {
		host = fmt.Errorf("lacks %s in its subjectAltName, which other nodes verify", n.Host)
	}
	return []error{validity, server, client, host}
}

// allows reports whether a certificate is valid for a usage. One that lists none is valid for all.
func allows(c *x509.Certificate, usage x509.ExtKeyUsage) bool {
	if len(c.ExtKeyUsage) == 0 && len(c.UnknownExtKeyUsage) == 0 {
		return true
	}
	return slices.Contains(c.ExtKeyUsage, usage) || slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageAny)
}

// chains returns the paths from a certificate to one of cas that are valid at the given time.
func chains(pair *tls.Certificate, cas []*x509.Certificate, now time.Time) [][]*x509.Certificate {
	options := x509.VerifyOptions{
		Roots:         newPool(cas),
		Intermediates: x509.NewCertPool(),
		CurrentTime:   now,
		KeyUsages:     []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	}
	for _, der := range pair.Certificate[1:] {
		if c, err := x509.ParseCertificate(der); err == nil {
			options.Intermediates.AddCert(c)
		}
	}
	found, _ := pair.Leaf.Verify(options) // the reason does not matter
	return found
}

// caExpiry returns when the last path from a certificate to one of cas expires, apart from the
// certificate itself. If there is none, it returns when the last of cas expires. An old CA that
// remains in the file after a rotation therefore does not count.
func caExpiry(pair *tls.Certificate, cas []*x509.Certificate, now time.Time) time.Time {
	byExpiry := func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }
	paths := chains(pair, cas, now)
	if paths == nil { // they may have expired, which must not end the warning
		paths = chains(pair, cas, pair.Leaf.NotBefore)
	}
	var limiting []*x509.Certificate
	for _, chain := range paths {
		if issuers := chain[1:]; len(issuers) > 0 {
			limiting = append(limiting, slices.MinFunc(issuers, byExpiry))
		}
	}
	if len(limiting) == 0 {
		limiting = cas
	}
	return slices.MaxFunc(limiting, byExpiry).NotAfter
}

// IsLoopback reports whether only this host can reach a HOST:PORT, which then needs no TLS.
func IsLoopback(address string) bool {
	host, _, err := net.SplitHostPort(address)
	ip := net.ParseIP(host)
	return err == nil && (host == "localhost" || ip != nil && ip.IsLoopback())
}
