package scope

import "github.com/dewarhq/dewar/test/support/needs"

var _ = needs.Package{Repeat: needs.InV2Guest}
