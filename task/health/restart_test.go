package health

import (
	"testing"
	"time"
)

func TestRestartReplyEncoding(t *testing.T) {
	const wire = `{"dewar.restart":{"task":"t1","request":7,"grant_until_age":10000000000,"unlisted":true}}`
	want := RestartReply{Task: "t1", Request: 7, GrantUntilAge: 10 * time.Second, Unlisted: true}
	if got := string(want.Encode()); got != wire {
		t.Errorf("Encode() = %s, want %s", got, wire)
	}
	if got, ok := DecodeRestartReply([]byte(wire)); !ok || got != want {
		t.Errorf("DecodeRestartReply(%s) = %+v, %t", wire, got, ok)
	}
	for _, other := range []string{"", "hello", "null", `{"request":7}`, `{"dewar.restart":{}}`, `{"dewar.restart":{"request":7,"grant_until_age":-1}}`} {
		if got, ok := DecodeRestartReply([]byte(other)); ok {
			t.Errorf("DecodeRestartReply(%q) = %+v, want no reply", other, got)
		}
	}
}

// A zero age would turn the grant into "keep waiting".
func TestExpiredGrantRemainsGrant(t *testing.T) {
	now := time.Now()
	if age := GrantUntilAge(now, now.Add(-time.Minute)); age <= 0 {
		t.Errorf("GrantUntilAge() = %s, want a positive age", age)
	}
}
