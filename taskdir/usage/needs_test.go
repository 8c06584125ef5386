package usage

import "github.com/dewarhq/dewar/test/support/needs"

var _ = needs.Package{Integration: true}
