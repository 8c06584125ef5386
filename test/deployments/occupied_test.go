package deployments

import "fmt"

// occupiedRow is a first release whose named port another server already uses, on 127.0.0.1 and with
// SO_REUSEPORT. That server answers the release's check.
type occupiedRow struct {
	name    string
	actions string // of the release's server
	options options
	want    outcome
}

var foreignPort = outcome{status: 1, message: "another program listens on port"}

var occupied = []occupiedRow{
	{name: "server cannot bind after the watch", actions: "sleep=30s " + openPort + " work", want: foreignPort},
	{name: "server never binds", actions: "sleep={{ports.http}}h", options: options{timeout: "25s"}, want: foreignPort},
	{name: "server shares the socket address", actions: "sleep=15s share=127.0.0.1:{{ports.http}} work", want: deployed},
	{name: "server has another address", actions: "share=127.0.0.2:{{ports.http}} work", want: deployed},
}

func (row occupiedRow) test(s *service) {
	other, err := listenShared(fmt.Sprint("127.0.0.1:", s.port))
	must(s.t, err)
	defer other.Close()
	s.deploy("2", web(row.actions, httpCheck), row.options, row.want)
}
