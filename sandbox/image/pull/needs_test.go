package pull

import "github.com/dewarhq/dewar/test/support/needs"

var _ = needs.Package{Integration: true}
