package store

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dewarhq/dewar/test/needs"
	"github.com/dewarhq/dewar/test/soak"
)

// long makes the directory of a node with a snapshot and a shortened log.
func long(t *testing.T) Config {
	t.Helper()
	c := Config{Dir: t.TempDir(), Name: "long", Bind: address(t)}
	s := open(t, c)
	term := leads(t, s)
	for i := range 3 {
		for n := range 50 {
			if _, err := term.Propose(context.Background(), event(fmt.Sprint(i, "-", n))); err != nil {
				t.Fatal(err)
			}
		}
		quick := s.raft.ReloadableConfig()
		quick.TrailingLogs = 5
		if err := s.raft.ReloadConfig(quick); err != nil {
			t.Fatal(err)
		}
		if err := s.raft.Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	return c
}

// TestDamagedFiles removes or damages one file in each case.
func TestDamagedFiles(t *testing.T) {
	needs.Time(t)
	remove := func(t *testing.T, path string) {
		if err := os.RemoveAll(path); err != nil {
			t.Fatal(err)
		}
	}
	empty := func(t *testing.T, path string) {
		if err := os.Truncate(path, 0); err != nil {
			t.Fatal(err)
		}
	}
	half := func(t *testing.T, path string) {
		info, err := os.Stat(path)
		if err == nil {
			err = os.Truncate(path, info.Size()/2)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	spoil := func(t *testing.T, path string) {
		text, err := os.ReadFile(path)
		if err == nil {
			copy(text[len(text)/2:], "###")
			err = os.WriteFile(path, text, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, test := range []struct {
		what, path string
		harm       func(*testing.T, string)
	}{
		{"no name", "node", remove},
		{"an empty name", "node", empty},
		{"no log", "log.db", remove},
		{"an empty log", "log.db", empty},
		{"half a log", "log.db", half},
		{"no votes", "vote.db", remove},
		{"no snapshots", "snapshots", remove},
		{"the newest snapshot spoilt", "snapshots/*/state.bin", spoil},
		{"the newest snapshot cut short", "snapshots/*/state.bin", half},
		{"the newest snapshot without its description", "snapshots/*/meta.json", remove},
	} {
		t.Run(test.what, func(t *testing.T) {
			c := long(t)
			paths, err := filepath.Glob(filepath.Join(c.Dir, test.path))
			if err != nil || len(paths) == 0 {
				t.Fatal(paths, err)
			}
			test.harm(t, paths[len(paths)-1])
			before := listing(t, c.Dir)
			c.Log = t.Logf
			s, err := Open(c)
			if err == nil {
				leads(t, s)
				if !known(s, 150) {
					t.Errorf("it opens, and of 150 events %d are there", events(s))
				}
				if err := s.Close(); err != nil {
					t.Error(err)
				}
				return
			}
			t.Log(err)
			if !strings.Contains(err.Error(), "is damaged") {
				t.Error("it does not say what to do")
			}
			if after := listing(t, c.Dir); after != before {
				t.Errorf("before:\n%safter:\n%s", before, after)
			}
		})
	}
}

// listing returns the files in a directory with their sizes, without databases.
func listing(t *testing.T, dir string) string {
	t.Helper()
	var b strings.Builder
	err := filepath.Walk(dir, func(path string, info os.FileInfo, err error) error {
		if err == nil && !info.IsDir() && filepath.Ext(path) != ".db" {
			fmt.Fprintln(&b, strings.TrimPrefix(path, dir), info.Size())
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// TestDamagedLog overwrites each page of a log, and flips single bits in many places. No
// event may be lost silently.
func TestDamagedLog(t *testing.T) {
	c := Config{Dir: t.TempDir(), Name: "pages"}
	s := open(t, c)
	fillWith(t, leads(t, s), "a", 50)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(c.Dir, "log.db")
	sound, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	used := len(sound)
	for used > 0 && sound[used-1] == 0 {
		used--
	}
	refused := 0
	try := func(what string, text []byte) {
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
		c := c
		c.Log = func(string, ...any) {}
		s, err := Open(c)
		if err != nil {
			if refused++; !strings.Contains(err.Error(), "is damaged") {
				t.Errorf("%s: %v", what, err)
			}
			return
		}
		select {
		case <-s.Leading():
			if !known(s, 50) {
				t.Errorf("%s: it leads, and of 50 events %d are there", what, events(s))
			}
		case <-s.Ended():
			refused++
		case <-time.After(30 * time.Second):
			t.Errorf("%s: it neither leads nor says why", what)
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}
	page := os.Getpagesize()
	for at := 0; at < used; at += page {
		text := bytes.Clone(sound)
		clear(text[at : at+page])
		try(fmt.Sprintf("page %d is empty", at/page), text)
	}
	for _, field := range []string{"Index", "Type", "Servers", "pages-"} { // raft's own fields have no checksum
		try(field+" is misspelt", bytes.ReplaceAll(sound, []byte(field), []byte("x"+field[1:])))
	}
	for range soak.Promised(t, 10, 1000) {
		text, at := bytes.Clone(sound), rand.N(used)
		text[at] ^= 1 << rand.N(8)
		try(fmt.Sprintf("a bit of byte %d is another", at), text)
	}
	t.Logf("%d times it said that the log is damaged", refused)
	if refused < 3 {
		t.Error("hardly anything was damaged")
	}
}

// TestChangedType: the type of an entry is not in its checksum.
func TestChangedType(t *testing.T) {
	log := raft.NewInmemStore()
	entries := []*raft.Log{{Index: 1, Type: raft.LogConfiguration, Data: []byte("c")}, {Index: 2, Type: raft.LogNoop}, {Index: 3, Type: raft.LogCommand, Data: []byte("e")}}
	if err := log.StoreLogs(entries); err != nil {
		t.Fatal(err)
	}
	if err := checkEntries(log); err != nil {
		t.Error(err)
	}
	for _, changed := range []raft.LogType{raft.LogNoop, raft.LogBarrier, 2, 8, 64} {
		if err := log.StoreLog(&raft.Log{Index: 3, Type: changed, Data: []byte("e")}); err != nil {
			t.Fatal(err)
		}
		if checkEntries(log) == nil {
			t.Errorf("type %d was not noticed", changed)
		}
	}
}
