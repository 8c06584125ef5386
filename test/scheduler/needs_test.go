package scheduler

import "github.com/dewarhq/dewar/test/support/needs"

var _ = needs.Package{NoRace: true}
