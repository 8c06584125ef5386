package test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// alertingShop is a crash loop. Its receiver accepts "well" only once the file "hold well" is gone.
const alertingShop = `
name: shop
notify:
  command: cd %q; while [ -e "hold $DEWAR_EVENT" ]; do sleep 0.05; done; echo $DEWAR_EVENT >>sent
processes:
  - {name: web, restart: always, min_duration: 10ms, cmdline: exit 1}
`

// The notification that closes an alert must arrive although the next task has started.
func TestReplacedTaskFinishesNotifying(t *testing.T) {
	needs.Time(t)
	needs.AnyUser(t)
	t.Parallel()
	s := newShop(t, "auto")
	awaitNotification := func(event string) {
		wait.Until(t, "the notification "+event, func() bool {
			sent, _ := os.ReadFile(filepath.Join(s.shared, "sent")) // missing at first
			return strings.Contains(string(sent), event)
		})
	}
	file := filepath.Join(s.shared, "alerting.yaml")
	write(t, file, fmt.Sprintf(alertingShop, s.shared))
	_, release := s.hold("well")
	s.dewar(0, "run", "--detach", "--task-id", "alerting", file)
	awaitNotification("failing")
	s.deploy("new")
	release()
	awaitNotification("well")
	s.dewar(0, "wait", "--ready", "shop")
	s.dewar(0, "rm", "alerting") // waits for its supervisor
}
