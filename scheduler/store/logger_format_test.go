package store

import (
	"context"
	"log/slog"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

func TestLoggerExpandsFormats(t *testing.T) {
	var got string
	log := newLogger(func(_ context.Context, _ slog.Level, message string, _ ...any) { got = message })
	log.Info("initial configuration", "index", 1, "servers", hclog.Fmt("%+v", []raft.Server{{ID: "a", Address: "b"}}))
	if want := "raft: initial configuration, index 1, servers [{Suffrage:Voter ID:a Address:b}]"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
