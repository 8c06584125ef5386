package dns

import (
	"fmt"
	"testing"

	"github.com/miekg/dns"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

// A response has every answer that fits, and if that is all of them, every address that fits.
func TestAnswersComeBeforeAddresses(t *testing.T) {
	f := newFixture(t)
	r := &responder{source: f, domain: "dewar.internal."}
	for instances := 1; instances <= 30; instances++ {
		f.run(fsm.Key(fmt.Sprintf("www/prod/w%d", instances)), instances)
		for _, size := range []int{512, 1232} {
			req := new(dns.Msg).SetQuestion(fmt.Sprintf("_http._tcp.w%d.prod.www.dewar.internal.", instances), dns.TypeSRV)
			resp := r.respond(req.SetEdns0(uint16(size), false), false)
			packed, err := resp.Pack()
			if err != nil || len(packed) > size || resp.IsEdns0() == nil {
				t.Fatalf("%d instances: %d bytes of %d, %v:\n%v", instances, len(packed), size, err, resp)
			}
			const maxSRVSize = 59
			addresses := len(resp.Extra) - 1
			answersSize := len(packed) - addresses*minRecordSize
			switch missing := len(resp.Answer) < instances; {
			case resp.Truncated != missing:
				t.Errorf("%d instances in %d bytes: %d answers, truncated: %t", instances, size, len(resp.Answer), resp.Truncated)
			case missing && answersSize+maxSRVSize <= size:
				t.Errorf("%d instances in %d bytes: only %d answers in %d bytes", instances, size, len(resp.Answer), answersSize)
			case !missing && addresses < instances && len(packed)+minRecordSize <= size:
				t.Errorf("%d instances in %d bytes: only %d addresses in %d bytes", instances, size, addresses, len(packed))
			}
		}
	}
}

// musl fails a lookup if either the A or the AAAA query does.
func TestUnresolvedHostAmongOthers(t *testing.T) {
	f := newFixture(t)
	tasks := f.create("www/prod/web", 2)
	f.assign(tasks[0], "invalid..name", "")
	f.report(tasks[0], true)
	f.check(web, dns.TypeAAAA, "SERVFAIL")
	f.assign(tasks[1], "b", "10.0.0.2")
	f.report(tasks[1], true)
	f.check(web, dns.TypeA, "NOERROR", "10.0.0.2")
	f.check(web, dns.TypeAAAA, "NOERROR", "SOA")
}
