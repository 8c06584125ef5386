package dns

import (
	"fmt"
	"net"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

const web = "web.prod.www.dewar.internal."

func TestRecords(t *testing.T) {
	f := newFixture(t)
	tasks := f.create("www/prod/web", 5)
	for i, agent := range [][2]string{{"a", "10.0.0.1"}, {"a", "10.0.0.1"}, {"b", "fd00::2"}, {"c", "10.0.0.3"}} {
		f.assign(tasks[i], agent[0], agent[1])
		f.report(tasks[i], i != 3)
	}
	srv := func(i int) string { return fmt.Sprintf("0 1 %d task-%d.%d.%s", portOf(i), tasks[i].Number, i, web) }

	f.check(web, dns.TypeA, "NOERROR", "10.0.0.1")
	f.check("WEB.Prod.www.DEWAR.internal.", dns.TypeA, "NOERROR", "10.0.0.1")
	f.check(web, dns.TypeAAAA, "NOERROR", "fd00::2")
	f.check("_http._tcp."+web, dns.TypeSRV, "NOERROR", srv(0), srv(1), srv(2))
	f.check("3."+web, dns.TypeA, "NOERROR", "10.0.0.3")
	f.check("task-3.2."+web, dns.TypeAAAA, "NOERROR", "fd00::2")

	// These names exist without such records. A resolver that minimizes queries gives up at a
	// parent that does not exist.
	for _, name := range []string{"dewar.internal.", "www.dewar.internal.", "prod.www.dewar.internal.", "_tcp." + web, "_http._tcp." + web, "2." + web, "4." + web} {
		f.check(name, dns.TypeA, "NOERROR", "SOA")
	}
	f.check(web, dns.TypeSRV, "NOERROR", "SOA")
	f.check(web, dns.TypeMX, "NOERROR", "SOA")
	for _, name := range []string{"api.dewar.internal.", "test.www.dewar.internal.", "db.prod.www.dewar.internal.", `prod\.www.dewar.internal.`,
		"5." + web, "01." + web, "-1." + web, "task-9.0." + web, "task-1.1." + web, "_admin._tcp." + web, "_http._udp." + web, "a.b.0." + web} {
		f.check(name, dns.TypeA, "NXDOMAIN", "SOA")
	}

	// A task that is being stopped is no longer listed, but its own names remain.
	f.apply(fsm.Event{Killed: &fsm.Killed{Job: "www/prod/web", Instances: []int{0, 1}}})
	f.check(web, dns.TypeA, "NOERROR", "SOA")
	f.check("_http._tcp."+web, dns.TypeSRV, "NOERROR", srv(2))
	f.check("task-1.0."+web, dns.TypeA, "NOERROR", "10.0.0.1")
}

func TestMembersFindEachOther(t *testing.T) {
	f := newFixture(t)
	tasks := f.create("www/prod/web", 3, func(j *task.Job) {
		j.Task.Storage = []task.Storage{{Name: "data", Size: 1 << 20}}
		j.Task.Ports = map[string]int{"peer": 2380}
	})
	// Instance 0 is starting, 1 is waiting for the host of its volume, and 2 has no volume yet.
	for i := range 2 {
		host := "host" + strconv.Itoa(i)
		v := fsm.Volume{ID: host, Job: "www/prod/web", Instance: i, Name: "data", Size: 1 << 20, Host: host, Agent: host, IP: ipOf(i)}
		f.apply(fsm.Event{VolumeSeen: &fsm.VolumeSeen{Job: v.Job, Volume: v}})
	}
	f.apply(fsm.Event{Assigned: &fsm.Assigned{Task: tasks[0].ID, Agent: "host0", Host: "host0", IP: ipOf(0), Ports: map[string]int{"http": 31000, "peer": 2380}, Volumes: []string{"host0"}}})

	f.check("_peer._tcp."+web, dns.TypeSRV, "NOERROR", "SOA")
	f.check("_peer._tcp.all."+web, dns.TypeSRV, "NOERROR", "0 1 2380 0."+web, "0 1 2380 1."+web)
	f.check("_http._tcp.all."+web, dns.TypeSRV, "NOERROR", "0 1 31000 0."+web)
	f.check("all."+web, dns.TypeA, "NOERROR", ipOf(0), ipOf(1))
	f.check("1."+web, dns.TypeA, "NOERROR", ipOf(1))
	f.check("2."+web, dns.TypeA, "NOERROR", "SOA")
	f.check("_tcp.all."+web, dns.TypeA, "NOERROR", "SOA")
	for _, name := range []string{"0.all.", "all.all.", "all._tcp.", "_admin._tcp.all."} {
		f.check(name+web, dns.TypeA, "NXDOMAIN", "SOA")
	}
	if got := (Config{Listen: f.addr}).JobName("www/prod/web"); got+"." != web {
		t.Errorf("JobName() = %q, want %q", got, web)
	}
}

func TestZoneApex(t *testing.T) {
	f := newFixture(t)
	f.check("dewar.internal.", dns.TypeSOA, "NOERROR", nameServer()+" hostmaster.dewar.internal. 1 3600 600 86400 5")
	f.check("dewar.internal.", dns.TypeNS, "NOERROR", nameServer())
}

func TestRejectedQueries(t *testing.T) {
	f := newFixture(t)
	f.run("www/prod/web", 1)
	f.check("example.org.", dns.TypeA, "REFUSED")
	f.check("notdewar.internal.", dns.TypeA, "REFUSED")
	f.check(`x\.dewar.internal.`, dns.TypeA, "REFUSED")
	f.check(".", dns.TypeNS, "REFUSED")
	f.check("dewar.internal.", dns.TypeAXFR, "REFUSED")

	future := new(dns.Msg).SetQuestion(web, dns.TypeA).SetEdns0(1232, false)
	future.IsEdns0().SetVersion(1)
	if resp := f.exchange("udp", future); resp.Rcode != dns.RcodeBadVers {
		t.Errorf("EDNS version 1: got %v, want BADVERS", resp)
	}

	conn, err := net.Dial("udp", f.addr)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	for _, packet := range []string{"", "x", "\x00\x01\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00", strings.Repeat("\x00\x01", 100)} {
		if _, err := conn.Write([]byte(packet)); err != nil {
			t.Fatal(err)
		}
	}

	f.loading.Store(true)
	f.check(web, dns.TypeA, "SERVFAIL")
	f.loading.Store(false)
	f.check(web, dns.TypeA, "NOERROR", ipOf(0))
}

func TestNamesThatAreNotLabels(t *testing.T) {
	f := newFixture(t)
	f.check("www.dewar.internal.", dns.TypeA, "NXDOMAIN", "SOA")
	hashed := Label("Shop.v2")
	if want := "shop-v2--6e725381"; hashed != want {
		t.Errorf("Label(Shop.v2) = %s, want %s", hashed, want)
	}
	for i, name := range []string{"hello_world", "Shop.v2", "shop-v2", "shop.v2", hashed, strings.Repeat("x", 63), strings.Repeat("x", 64)} {
		task := f.create(fsm.Key("www/Prod/"+name), 1)[0]
		f.assign(task, "host"+strconv.Itoa(i), ipOf(i))
		f.report(task, true)
		f.check(Label(name)+"."+Label("Prod")+".www.dewar.internal.", dns.TypeA, "NOERROR", ipOf(i))
	}
	f.check("www.dewar.internal.", dns.TypeA, "NOERROR", "SOA")
	f.check("hello_world.prod.www.dewar.internal.", dns.TypeA, "NXDOMAIN", "SOA")
}

// An agent of a task that was placed by an older release has only a host name.
func TestAgentWithoutAddress(t *testing.T) {
	needs.Time(t)
	f := newFixture(t)
	task := f.create("www/prod/web", 1)[0]
	f.assign(task, "localhost", "")
	f.report(task, true)
	wait.Until(t, "the host name to be resolved", func() bool {
		got := f.query(web, dns.TypeA)
		if got[0] != "SERVFAIL" && !slices.Contains(got, "127.0.0.1") {
			t.Fatalf("A %s = %q, want SERVFAIL or 127.0.0.1", web, got)
		}
		return got[0] == "NOERROR"
	})
}

func TestValidate(t *testing.T) {
	for _, c := range []Config{{Listen: "53"}, {Listen: "host:"}, {Domain: "."}, {Domain: "a..b"}, {Domain: "a b"}} {
		if c.Validate() == nil {
			t.Errorf("%+v is valid, want an error", c)
		}
	}
	if err := (Config{Listen: ":53", Domain: "Jobs.example.org."}).Validate(); err != nil {
		t.Error(err)
	}
}

// digResponse is the output of dig.
type digResponse struct {
	flags      []string
	size       int
	answer     [][]string // the fields of each record
	additional map[string]string
}

func dig(t *testing.T, addr string, args ...string) digResponse {
	t.Helper()
	host, port, _ := net.SplitHostPort(addr)
	output, err := exec.Command(needs.Program(t, "dig"), append([]string{"-r", "@" + host, "-p", port, "+norecurse", "+timeout=60"}, args...)...).CombinedOutput()
	if text := string(output); err != nil || !strings.Contains(text, "status: NOERROR") || strings.Contains(strings.ToLower(text), "warning") {
		t.Fatalf("dig %q: %v\n%s", args, err, output)
	}
	resp, section := digResponse{additional: map[string]string{}}, ""
	for line := range strings.Lines(string(output)) {
		fields := strings.Fields(line)
		switch {
		case len(fields) == 0:
		case strings.HasPrefix(line, ";; flags:"):
			flags, _, _ := strings.Cut(strings.TrimPrefix(line, ";; flags:"), ";")
			resp.flags = strings.Fields(flags)
		case strings.HasPrefix(line, ";; MSG SIZE"):
			resp.size, _ = strconv.Atoi(fields[len(fields)-1])
		case strings.HasSuffix(line, "SECTION:\n"):
			section = fields[1]
		case strings.HasPrefix(line, ";"):
		case fields[1] != "5":
			t.Errorf("record %q has a TTL other than 5", line)
		case section == "ANSWER":
			resp.answer = append(resp.answer, fields)
		case section == "ADDITIONAL":
			resp.additional[fields[0]] = fields[4]
		}
	}
	return resp
}

func TestDig(t *testing.T) {
	needs.Time(t)
	f := newFixture(t)
	for _, instances := range []int{1, 50, 4000} {
		f.run(fsm.Key(fmt.Sprintf("www/prod/web%d", instances)), instances)
	}
	for _, test := range []struct {
		instances  int
		args       string
		min, max   int // number of answers
		truncated  bool
		maxMessage int
	}{
		{1, "A +noedns", 1, 1, false, 512},
		{1, "SRV", 1, 1, false, 512},
		{50, "A +noedns +ignore", 25, 30, true, 512},
		{50, "A +noedns", 50, 50, false, 65535}, // dig retries over TCP
		{50, "SRV +bufsize=1232 +ignore", 18, 21, true, 1232},
		{50, "SRV +bufsize=8192 +ignore", 50, 50, false, 8192},
		{4000, "A", 4000, 4000, false, 65535},
		{4000, "SRV +bufsize=8192 +ignore", 115, 140, true, 8192},
		{4000, "SRV", 950, 1100, false, 65535},
	} {
		name := fmt.Sprintf("web%d.prod.www.dewar.internal.", test.instances)
		if strings.HasPrefix(test.args, "SRV") {
			name = "_http._tcp." + name
		}
		resp := dig(t, f.addr, append([]string{name}, strings.Fields(test.args)...)...)
		distinct := map[string]bool{}
		for _, record := range resp.answer {
			distinct[record[len(record)-1]] = true
			if record[3] != "SRV" {
				continue
			}
			port, _ := strconv.Atoi(record[6])
			allFit := len(resp.answer) == test.instances
			if got, want := resp.additional[record[7]], ipOf(port-portOf(0)); got != want && (got != "" || allFit) {
				t.Errorf("%s %s: target %s has address %q, want %s", name, test.args, record[7], got, want)
			}
		}
		if n := len(distinct); n != len(resp.answer) || n < test.min || n > test.max || resp.size > test.maxMessage {
			t.Errorf("%s %s: %d distinct of %d answers in %d bytes, want %d to %d in at most %d", name, test.args, n, len(resp.answer), resp.size, test.min, test.max, test.maxMessage)
		}
		if !slices.Contains(resp.flags, "aa") || slices.Contains(resp.flags, "ra") || slices.Contains(resp.flags, "tc") != test.truncated {
			t.Errorf("%s %s: flags %q, want aa, no ra, and tc = %v", name, test.args, resp.flags, test.truncated)
		}
	}
}

func TestSubsetIsRandom(t *testing.T) {
	f := newFixture(t)
	f.run("www/prod/web", 50)
	seen := map[string]bool{}
	wait.Until(t, "every instance to be in an answer", func() bool {
		for _, address := range f.query(web, dns.TypeA)[1:] {
			seen[address] = true
		}
		return len(seen) == 50
	})
}
