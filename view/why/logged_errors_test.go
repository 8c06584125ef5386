package why

import (
	"os"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// A server is explained by its errors, however much it logs afterward.
func TestLoggedErrors(t *testing.T) {
	chatter := func(n int) string { return strings.Repeat("INFO served 0 errors\n", n) }
	log := chatter(3) + "SEVERE the application did not start\njava.sql.SQLException: wrong password\n\tat Pool.open(Pool.java:1)\n" +
		chatter(2*maxReadLines) + "[ERROR] no connection\n" + chatter(10)
	const first = "first error: SEVERE the application did not start first error: java.sql.SQLException: wrong password"
	const last = "last error: [ERROR] no connection"
	for name, c := range map[string]struct {
		run  machine.Run
		want string
	}{
		"never healthy": {machine.Run{State: machine.RunFailed, Kill: machine.CauseHealth}, first + " " + last},
		"once healthy":  {machine.Run{State: machine.RunFailed, Kill: machine.CauseHealth, Healthy: machine.Instant{Wall: 1}}, last},
		"exited":        {machine.Run{State: machine.RunFailed}, "error: [ERROR] no connection"},
	} {
		v := unhealthyTask(t)
		must(t, os.WriteFile(v.Dir.Logs(task.RunID{Process: "web"})+"/stderr", []byte(log), 0o600))
		x := newExplainer(v, "db", false, allowAll)
		x.addLoggedErrors(x.readOutput("web", &c.run))
		var got []string
		for _, d := range x.Report().Details {
			got = append(got, d.Label+": "+d.Text)
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
