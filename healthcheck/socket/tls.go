package socket

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/healthcheck"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task"
)

// tlsLoader provides the configuration for verifying a target's certificate. Sessions are never
// resumed, so that every handshake verifies it.
type tlsLoader struct {
	config  *tls.Config    // its RootCAs are nil until ca has been read
	ca      string         // file with CA certificates; empty: the system's
	process ProcessContext // for opening ca: in the host's root, with the IDs of the process
	loaded  fileVersion    // the version of the file that RootCAs came from
}

// fileVersion identifies one version of a file's content.
type fileVersion struct {
	dev, ino      uint64
	size, modTime int64
}

func newFileVersion(st *unix.Stat_t) fileVersion {
	return fileVersion{dev: st.Dev, ino: st.Ino, size: st.Size, modTime: st.Mtim.Nano()}
}

func newTLSLoader(t *task.TLS, host, protocol string, p ProcessContext) *tlsLoader {
	if t == nil {
		return nil
	}
	c := &tls.Config{
		ServerName: t.ServerName, InsecureSkipVerify: t.SkipVerify, SessionTicketsDisabled: true,
		MinVersion: tls.VersionTLS12, NextProtos: []string{protocol},
	}
	if c.ServerName == "" {
		c.ServerName = host
	}
	if t.CA == "" && !t.SkipVerify {
		c.InsecureSkipVerify = true // VerifyConnection replaces the default verification
		c.VerifyConnection = func(state tls.ConnectionState) error {
			return systemCAs.verify(state.PeerCertificates, c.ServerName)
		}
	}
	return &tlsLoader{config: c, ca: t.CA, process: ProcessContext{ResolveIDs: p.ResolveIDs}}
}

// load returns the configuration for this attempt, or nil without TLS. On failure it returns
// false and a result that explains why. If the file cannot be reread, the previous content is
// used. load must not be called concurrently.
func (t *tlsLoader) load() (*tls.Config, healthcheck.Result, bool) {
	switch {
	case t == nil:
		return nil, healthcheck.Result{}, true
	case t.ca == "":
		return t.config, healthcheck.Result{}, true
	}
	start := time.Now()
	err := t.process.withPath(t.ca, t.refresh)
	if err == nil || t.config.RootCAs != nil {
		return t.config, healthcheck.Result{}, true
	}
	reason := healthcheck.Clean(fmt.Sprintf("read CA certificates from %s: %v", t.ca, err))
	return nil, healthcheck.Result{Outcome: judge.Inconclusive, Phase: healthcheck.TLS, Reason: reason, Latency: time.Since(start)}, false
}

// refresh rereads the file if it has changed. A task's author may specify any path, so the file
// is opened only once it is known to be a regular file, and without blocking. A size of 0,
// which files in /proc have, counts as not yet written.
func (t *tlsLoader) refresh(pathFile *os.File) error {
	const maxSize = 1 << 20
	var st unix.Stat_t
	if err := unix.Fstat(int(pathFile.Fd()), &st); err != nil {
		return err
	}
	current := newFileVersion(&st)
	switch {
	case st.Mode&unix.S_IFMT != unix.S_IFREG:
		return errors.New("not a regular file")
	case st.Size == 0:
		return errors.New("file is empty")
	case st.Size > maxSize:
		return fmt.Errorf("file is too large (%d bytes, limit %d)", st.Size, maxSize)
	case t.config.RootCAs != nil && current == t.loaded:
		return nil
	}
	file, err := os.OpenFile(fmt.Sprintf("/proc/self/fd/%d", pathFile.Fd()), unix.O_RDONLY|unix.O_NONBLOCK|unix.O_NOCTTY, 0)
	if err != nil {
		return err
	}
	defer file.Close()
	data, err := io.ReadAll(io.LimitReader(file, maxSize))
	if err != nil {
		return err
	}
	pem, _ := text.Decode(data) // PEM allows anything outside its blocks
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM([]byte(pem)) {
		return errors.New("no PEM certificate found") // or the file is only half written
	}
	t.config, t.loaded = t.config.Clone(), current // an earlier attempt may still use the old one
	t.config.RootCAs = roots
	return nil
}

// handshake performs a TLS handshake unless c is nil. On error, the returned result is the
// probe's outcome.
func (t *target) handshake(l *probeConn, c *tls.Config, deadline time.Time) (healthcheck.Result, error) {
	if c == nil {
		return healthcheck.Result{}, nil
	}
	defer t.applyDeadline(l.plain, deadline)()
	secured := tls.Client(l.plain, c)
	l.Conn = secured
	err := secured.Handshake()
	if err == nil {
		return healthcheck.Result{}, nil
	}
	result := errorResult(healthcheck.TLS, err)
	var untrusted *tls.CertificateVerificationError
	if errors.As(err, &untrusted) {
		result.Outcome, result.Reason = judge.Fail, healthcheck.Clean("untrusted server certificate: "+untrusted.Err.Error())
	}
	return result, err
}
