//go:build linux

package pull

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/v1/mutate"

	"github.com/dewarhq/dewar/test/support/needs"
)

func TestImageUser(t *testing.T) {
	needs.Time(t)
	const passwd = `root:x:0:0::/:
web:x:12:34::/etc:/bin/sh
web:x:13:35::/:
empty:x:1000:::/etc:
short:x:1001
named:x:1002:root::/:
large:x:3000000000:3000000001::/:
`
	group := "#old:x:49:web\nstaff:x:50:root,web\nempty:x::\ncrowd:x:60:" + strings.Repeat("somebody,", 120_000) + "named\n"
	base := must(mutate.AppendLayers(exampleImage(), layerOf("etc/passwd", []byte(passwd)), layerOf("etc/group", []byte(group))))
	store := newStore(t)
	for user, want := range map[string]string{ // the IDs, groups and home directory, or the error
		"":          "[50]",
		"web":       "12:34 [50] /etc",
		"12":        "12:34 [50] /etc",
		"web:staff": "12:50 [] /etc",
		"web:7":     "12:7 [] /etc",
		":staff":    "0:50 []",
		"99":        "99:0 []",
		"empty":     "1000:0 [] /etc",
		"web:empty": "12:0 [] /etc",
		"short":     "1001:0 []",
		"named":     "1002:0 [60]",
		"large":     "3000000000:3000000001 []",
		"other":     "unable to find user other: no matching entries in passwd file",
		"web:other": "unable to find group other: no matching entries in group file",
		"-1":        "uids and gids must be in range 0-2147483647",
	} {
		config := must(base.ConfigFile()).Config
		config.User = user
		name := newRegistry(t, must(mutate.Config(base, config)), nil)
		if err := pull(t.Context(), store, name); err != nil {
			if !strings.HasSuffix(err.Error(), want) {
				t.Errorf("USER %s: %v, want %s", user, err, want)
			}
			continue
		}
		i := must(store.Find(name))
		if got := strings.TrimSpace(fmt.Sprintln(i.User, i.Groups, i.Home)); got != want {
			t.Errorf("USER %s: got %s, want %s", user, got, want)
		}
	}
}
