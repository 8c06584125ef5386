package dns

import (
	"math/rand/v2"
	"net/netip"
	"strings"

	"github.com/miekg/dns"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

const (
	ttl = 5 // seconds, also for negative answers

	// maxUDPSize is the largest UDP response, for clients that request it with EDNS. HAProxy
	// accepts this much, and does not retry over TCP.
	maxUDPSize = 8192

	// minRecordSize is the size of an A record with a compressed name. No record is smaller.
	minRecordSize = 16
)

// responder creates responses. It is safe for concurrent use.
type responder struct {
	source   Source
	domain   string // lowercase and fully qualified
	hostname string // of this node, fully qualified
	zone     zone
	book     addressBook
}

// respond returns the response to a request with one question.
func (r *responder) respond(req *dns.Msg, overTCP bool) *dns.Msg {
	resp := new(dns.Msg).SetReply(req)
	maxSize := dns.MinMsgSize
	opt := req.IsEdns0()
	if opt != nil {
		maxSize = min(max(maxSize, int(opt.UDPSize())), maxUDPSize)
		resp.SetEdns0(maxUDPSize, opt.Do())
	}
	if overTCP {
		maxSize = dns.MaxMsgSize
	}
	q := req.Question[0]
	switch {
	case opt != nil && opt.Version() != 0:
		resp.Rcode = dns.RcodeBadVers
	case req.Opcode != dns.OpcodeQuery:
		resp.Rcode = dns.RcodeNotImplemented
	case q.Qclass != dns.ClassINET, q.Qtype == dns.TypeAXFR, q.Qtype == dns.TypeIXFR, !dns.IsSubDomain(r.domain, q.Name):
		resp.Rcode = dns.RcodeRefused
	case !r.source.Ready():
		resp.Rcode = dns.RcodeServerFailure
	default:
		r.answer(resp, q, maxSize)
		// Additional records are dropped first, and that is not truncation (RFC 2181, section 9).
		answers := len(resp.Answer)
		resp.Truncate(maxSize)
		resp.Truncated = len(resp.Answer) < answers && !overTCP
		resp.Compress = true // Truncate turns it off for a message that fits
	}
	return resp
}

// answer adds the records for a question in the zone. It stops once the answers certainly exceed
// maxSize bytes.
func (r *responder) answer(resp *dns.Msg, q dns.Question, maxSize int) {
	labels := dns.SplitDomainName(strings.ToLower(q.Name))
	labels = labels[:len(labels)-dns.CountLabel(r.domain)]
	var n node
	cursor := r.source.View(func(s *fsm.State) { n = r.zone.lookup(s, labels) })

	if unresolved := r.addTargets(resp, n, q, maxSize); unresolved { // a negative answer would make clients drop the instances
		resp.Rcode = dns.RcodeServerFailure
		return
	}
	resp.Authoritative = true
	switch {
	case len(resp.Answer) > 0:
	case len(labels) == 0 && (q.Qtype == dns.TypeSOA || q.Qtype == dns.TypeANY):
		resp.Answer = []dns.RR{r.soa(cursor)}
	case len(labels) == 0 && q.Qtype == dns.TypeNS:
		resp.Answer = []dns.RR{&dns.NS{Hdr: header(r.domain, dns.TypeNS), Ns: r.hostname}}
	case n.exists:
		resp.Ns = []dns.RR{r.soa(cursor)}
	default:
		resp.Rcode, resp.Ns = dns.RcodeNameError, []dns.RR{r.soa(cursor)}
	}
}

// addTargets adds the records of the node's tasks in random order. unresolved reports that the
// question is about tasks, none of which has a known address.
func (r *responder) addTargets(resp *dns.Msg, n node, q dns.Question, maxSize int) (unresolved bool) {
	wanted := q.Qtype == dns.TypeA || q.Qtype == dns.TypeAAAA
	if n.port != "" {
		wanted = q.Qtype == dns.TypeSRV
	}
	if !wanted && q.Qtype != dns.TypeANY {
		return false
	}
	rand.Shuffle(len(n.targets), func(i, j int) { n.targets[i], n.targets[j] = n.targets[j], n.targets[i] })
	unresolved = len(n.targets) > 0
	seen := map[netip.Addr]bool{}
	for _, t := range n.targets {
		if len(resp.Answer)*minRecordSize > maxSize {
			break
		}
		addrs := r.book.addresses(t)
		if len(addrs) == 0 {
			continue
		}
		unresolved = false
		if n.port != "" {
			addService(resp, q.Name, t.name()+"."+n.job+"."+r.domain, t.Ports[n.port], addrs)
			continue
		}
		for _, addr := range addrs {
			if !seen[addr] && (q.Qtype == dns.TypeANY || q.Qtype == addressType(addr)) {
				seen[addr] = true
				resp.Answer = append(resp.Answer, addressRecord(q.Name, addr))
			}
		}
	}
	return unresolved
}

// addService adds the SRV record of a target, and its addresses.
func addService(resp *dns.Msg, name, targetName string, port int, addrs []netip.Addr) {
	// HAProxy sends nothing to a server with weight 0.
	resp.Answer = append(resp.Answer, &dns.SRV{Hdr: header(name, dns.TypeSRV), Weight: 1, Port: uint16(port), Target: targetName})
	for _, addr := range addrs {
		resp.Extra = append(resp.Extra, addressRecord(targetName, addr))
	}
}

func addressType(addr netip.Addr) uint16 {
	if addr.Is4() {
		return dns.TypeA
	}
	return dns.TypeAAAA
}

func addressRecord(name string, addr netip.Addr) dns.RR {
	if addr.Is4() {
		return &dns.A{Hdr: header(name, dns.TypeA), A: addr.AsSlice()}
	}
	return &dns.AAAA{Hdr: header(name, dns.TypeAAAA), AAAA: addr.AsSlice()}
}

// soa returns the zone's SOA record. The zone has no secondaries, so only Minttl has an effect.
func (r *responder) soa(cursor uint64) dns.RR {
	return &dns.SOA{
		Hdr: header(r.domain, dns.TypeSOA), Ns: r.hostname, Mbox: "hostmaster." + r.domain,
		Serial: uint32(cursor), Refresh: 3600, Retry: 600, Expire: 86400, Minttl: ttl,
	}
}

func header(name string, recordType uint16) dns.RR_Header {
	return dns.RR_Header{Name: name, Rrtype: recordType, Class: dns.ClassINET, Ttl: ttl}
}
