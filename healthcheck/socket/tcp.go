package socket

import (
	"bytes"
	"fmt"
	"net"
	"time"

	"github.com/dewarhq/dewar/healthcheck"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/task"
)

type tcpProber struct {
	*target
	check *task.TCPCheck
}

func newTCPProber(c *task.TCPCheck, p ProcessContext) (*tcpProber, error) {
	t, err := newTarget(c.Host, c.Port, c.Socket, p)
	if err != nil {
		return nil, err
	}
	return &tcpProber{t, c}, nil
}

// Probe connects, sends the check's payload, and compares the response.
func (p *tcpProber) Probe(deadline time.Time) healthcheck.Result {
	return p.probe(deadline, nil, func(conn *probeConn) healthcheck.Result {
		defer p.applyDeadline(conn.plain, deadline)()
		if p.check.Send != "" {
			if _, err := conn.Write([]byte(p.check.Send)); err != nil {
				return errorResult(healthcheck.Body, err)
			}
		}
		if p.check.Expect == "" {
			return healthcheck.Result{Outcome: judge.OK, Phase: healthcheck.Connect}
		}
		return p.expectPrefix(conn, []byte(p.check.Expect))
	})
}

// expectPrefix reads until the received data starts with want, or no longer can.
func (p *tcpProber) expectPrefix(conn net.Conn, want []byte) healthcheck.Result {
	var got []byte
	buf := make([]byte, min(len(want), maxBody))
	for len(got) < len(want) && bytes.HasPrefix(want, got) {
		n, err := conn.Read(buf[:min(len(buf), len(want)-len(got))])
		got = append(got, buf[:n]...)
		if err != nil && len(got) < len(want) {
			result := errorResult(healthcheck.Body, err)
			result.Excerpt = healthcheck.Clean(p.process.maskSecrets(string(got)))
			return result
		}
	}
	if bytes.HasPrefix(got, want) {
		return healthcheck.Result{Outcome: judge.OK, Phase: healthcheck.Body, Excerpt: p.process.passingExcerpt(string(got))}
	}
	masked := p.process.maskSecrets(string(got))
	reason := fmt.Sprintf("received %s, expected %s", task.Quote(abbreviate(masked)), task.Quote(abbreviate(string(want))))
	return healthcheck.Result{Outcome: judge.Fail, Phase: healthcheck.Body, Reason: healthcheck.Clean(reason), Excerpt: healthcheck.Clean(masked)}
}
