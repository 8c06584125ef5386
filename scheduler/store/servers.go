package store

import (
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/dewarhq/dewar/internal/text"
)

// serverList is the cluster's configuration: its voters and the nodes that are catching up.
type serverList []raft.Server

func (s *Store) servers() serverList {
	return s.raft.GetConfiguration().Configuration().Servers
}

// has reports whether the node is part of the configuration.
func (l serverList) has(n Node) bool {
	return slices.ContainsFunc(l, func(server raft.Server) bool { return string(server.ID) == n.ID })
}

// hasVoter reports whether the node is a voter under its current address.
func (l serverList) hasVoter(n Node) bool {
	return slices.ContainsFunc(l, func(server raft.Server) bool {
		return string(server.ID) == n.ID && server.Suffrage == raft.Voter && server.Address == n.raftAddress()
	})
}

// addressOf returns the node's stored address, or its current one if none is stored.
func (l serverList) addressOf(n Node) string {
	for _, server := range l {
		if string(server.ID) == n.ID && server.Address != placeholderAddress {
			return string(server.Address)
		}
	}
	return n.Address
}

func (l serverList) voterCount() int {
	n := 0
	for _, server := range l {
		if server.Suffrage == raft.Voter {
			n++
		}
	}
	return n
}

// describeTolerance describes how many node failures the cluster tolerates.
func (l serverList) describeTolerance() string {
	n := l.voterCount()
	if n == 2 {
		return "2 nodes tolerate no failure; add a third"
	}
	return fmt.Sprintf("%d nodes tolerate %s", n, text.Count((n-1)/2, "failure"))
}
