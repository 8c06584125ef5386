package daemon

import (
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

func TestMain(m *testing.M) {
	needs.QuickTests()
	m.Run()
}
