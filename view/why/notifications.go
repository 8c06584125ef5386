package why

import (
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"slices"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/internal/text"
)

// explainNotifications adds each receiver's latest notification, if that has failed so far.
func (x *explainer) explainNotifications() {
	const maxFileSize = 64 << 10
	var receivers map[string]struct { // a part of the supervisor's deliveryState
		Attempts int    `json:"attempts"`
		Failure  string `json:"failure"`
	}
	data, _, err := safefile.Read(string(x.view.Dir), x.view.Dir.Notified(), maxFileSize)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		return
	}
	if err == nil {
		err = json.Unmarshal(data, &receivers)
	}
	if err != nil {
		x.addDetail("warning", "cannot read the state of notifications: "+err.Error())
		return
	}
	for _, name := range slices.Sorted(maps.Keys(receivers)) {
		if r := receivers[name]; r.Failure != "" {
			x.addDetail("warning", r.Failure+" ("+text.Count(r.Attempts, "attempt")+"; see brain.log)")
		}
	}
}
