package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/test/support/ports"
)

func TestHintWithoutScheduler(t *testing.T) {
	c := &client.Client{URLs: []string{"http://" + ports.Address(t)}, RetryTimeout: time.Nanosecond}
	_, err := c.ListJobs(t.Context(), "")
	root, _ := newTestRoot()
	err = addHint(root, err)
	if cmdio.ExitCode(err) != cmdio.ExitSystem || !strings.Contains(err.Error(), `"dewar local", or set DEWAR_SCHEDULER`) {
		t.Errorf("exit status %d: %v", cmdio.ExitCode(err), err)
	}
}
