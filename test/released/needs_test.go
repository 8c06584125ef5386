package released

import "github.com/dewarhq/dewar/test/support/needs"

var _ = needs.Package{AnyUser: true, NoRace: true}
