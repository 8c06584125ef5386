package browser

import "github.com/dewarhq/dewar/test/support/needs"

var _ = needs.Package{AnyUser: true, Integration: true, NoRace: true}
