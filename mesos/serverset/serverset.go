package serverset

import (
	"errors"
	"fmt"
	"path"

	"github.com/go-zookeeper/zk"
)

// NodePrefix is how the name of a member's node starts. ZooKeeper appends a sequence number.
const NodePrefix = "member_"

// Alive is the Status of every member that Dewar writes.
const Alive = "ALIVE"

// Member is the content of a node, as JSON.
type Member struct {
	Additional map[string]Endpoint `json:"additionalEndpoints"` // by port name
	Service    Endpoint            `json:"serviceEndpoint"`
	Shard      *int                `json:"shard,omitempty"` // instance number of a task
	Status     string              `json:"status"`
	Term       uint64              `json:"dewarTerm,omitempty"` // Raft term of a Dewar scheduler; 0 in other nodes
}

// Endpoint is an address of a member.
type Endpoint struct {
	Host string `json:"host"`
	Port int    `json:"port"`
}

// JoinRequest returns the request that creates a node with the given content in the ServerSet
// at set.
func JoinRequest(set string, data []byte, acl []zk.ACL) *zk.CreateRequest {
	return &zk.CreateRequest{Path: set + "/" + NodePrefix, Data: data, Acl: acl, Flags: zk.FlagEphemeral | zk.FlagSequence}
}

// Create creates the ServerSet at set and its ancestors, unless they exist.
func Create(conn *zk.Conn, set string, acl []zk.ACL) error {
	exists, _, err := conn.Exists(set)
	if exists || err != nil {
		return err
	}
	if parent := path.Dir(set); parent != "/" {
		if err := Create(conn, parent, acl); err != nil {
			return err
		}
	}
	if _, err := conn.Create(set, nil, 0, acl); err != nil && !errors.Is(err, zk.ErrNodeExists) {
		return fmt.Errorf("create %s: %w", set, err)
	}
	return nil
}
