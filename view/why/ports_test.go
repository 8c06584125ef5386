package why

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/supervisor/machine"
)

func listenOnAnyPort(t *testing.T) int {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l.Addr().(*net.TCPAddr).Port
}

func TestDiagnosePortFromDefinition(t *testing.T) {
	wanted, database := listenOnAnyPort(t), listenOnAnyPort(t)
	numbers := strings.NewReplacer("$WANTED", fmt.Sprint(wanted), "$DATABASE", fmt.Sprint(database))
	for _, fields := range []string{
		"check: {http: {port: $WANTED}}, env: {DB_PORT: $DATABASE}",
		"check: {tcp: {port: $WANTED}}",
		"check: {grpc: {port: $WANTED}}",
		"check: {shell: 'curl localhost:$WANTED'}",
	} {
		v := finishedTask(t, "{name: shop, processes: [{name: web, cmdline: serve, "+numbers.Replace(fields)+"}]}", machine.Killed, nil)
		got := diagnosePortInUse(v, "Address already in use")
		if want := fmt.Sprintf("port %d is in use", wanted); !strings.HasPrefix(got, want) || strings.Count(got, "in use") != 1 {
			t.Errorf("%s: got %q, want prefix %q", fields, got, want)
		}
	}
}
