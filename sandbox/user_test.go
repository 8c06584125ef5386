package sandbox

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestLookupSelf(t *testing.T) {
	u, err := LookupUser("")
	if err != nil {
		t.Fatal(err)
	}
	if want := os.Geteuid(); u.UID != want {
		t.Errorf("UID = %v, want %v", u.UID, want)
	}
	if want := os.Getegid(); u.GID != want {
		t.Errorf("GID = %v, want %v", u.GID, want)
	}
	if u.Name == "" {
		t.Error("Name is empty, want the current user's")
	}
	again, err := LookupUser(u.Name)
	if err != nil || again.UID != u.UID {
		t.Errorf("LookupUser(%q) = %+v, %v", u.Name, again, err)
	}
}

func TestLookupUnknownUser(t *testing.T) {
	for _, name := range []string{"nosuch", "4123456789"} {
		_, err := LookupUser(name)
		if err == nil || !strings.HasPrefix(err.Error(), "unknown user "+name+": ") {
			t.Errorf("LookupUser(%q): %v", name, err)
		}
	}
}

func TestLookupOtherUser(t *testing.T) {
	if os.Geteuid() == 0 {
		u, err := LookupUser("daemon")
		if err != nil {
			t.Fatalf("LookupUser(daemon): %v", err)
		}
		if u.UID != 1 {
			t.Errorf("UID = %v, want 1", u.UID)
		}
		if u.GID != 1 {
			t.Errorf("GID = %v, want 1", u.GID)
		}
		if !slices.Contains(u.Groups, 1) {
			t.Errorf("Groups = %v, want them to include 1", u.Groups)
		}
		return
	}
	_, err := LookupUser("root")
	if err == nil || !strings.HasPrefix(err.Error(), "run as user root (uid 0): switching users requires root (current uid: ") {
		t.Errorf("LookupUser(root): %v", err)
	}
}

// An explicit group replaces the user's primary group, and String round-trips.
func TestLookupWithGroup(t *testing.T) {
	if os.Geteuid() != 0 {
		self := strconv.Itoa(os.Getegid())
		if u, err := LookupUser(":" + self); err != nil || u.GID != os.Getegid() {
			t.Errorf("LookupUser(:%s) = %+v, %v", self, u, err)
		}
		if _, err := LookupUser(":4123456789"); err == nil || !strings.HasPrefix(err.Error(), "run with group 4123456789 ") {
			t.Errorf("LookupUser(:4123456789): %v", err)
		}
		return
	}
	for text, want := range map[string]User{
		"daemon:sys":            {Name: "daemon", Group: "sys", UID: 1, GID: 3, Groups: []int{3}},
		"1:3":                   {Name: "daemon", Group: "3", UID: 1, GID: 3, Groups: []int{3}},
		"4123456789:4123456788": {Name: "4123456789", Group: "4123456788", UID: 4123456789, GID: 4123456788, Groups: []int{4123456788}},
	} {
		u, err := LookupUser(text)
		if diff := cmp.Diff(want, u); err != nil || diff != "" {
			t.Errorf("LookupUser(%s): %v\n%s", text, err, diff)
		}
		again, err := LookupUser(u.String())
		if err != nil {
			t.Fatalf("LookupUser(%s): %v", u, err)
		}
		if again.String() != u.String() {
			t.Errorf("LookupUser(%s) = %s, want the same user", u, again)
		}
		if again.GID != u.GID {
			t.Errorf("LookupUser(%s): GID = %v, want %v", u, again.GID, u.GID)
		}
	}
	for _, text := range []string{"daemon:nosuch", "daemon:"} {
		if _, err := LookupUser(text); err == nil || !strings.HasPrefix(err.Error(), "unknown group ") {
			t.Errorf("LookupUser(%s): %v", text, err)
		}
	}
}
