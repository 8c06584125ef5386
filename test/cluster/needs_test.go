package cluster

import "github.com/dewarhq/dewar/test/support/needs"

// test/cmd/lanes reads this declaration to decide how to run the tests of this package.
var _ = needs.Package{AnyUser: true, Integration: true, NoRace: true}
