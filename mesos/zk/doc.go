// Package zk opens sessions with a ZooKeeper ensemble. Every ZooKeeper client in this module
// connects through it, because github.com/go-zookeeper/zk by itself resolves host names only
// once, gives up if one of them does not resolve, retries every second forever, and waits longer
// for a silent server than a session lasts.
//
// A Conn tries the servers in rounds, with a growing back-off between them. Each round looks up
// all names concurrently and tries the addresses in random order as they arrive. A name that
// resolves slowly or not at all does not delay the others, and is retried in the next round.
//
// Not in this package: what is stored in ZooKeeper (see mesos/serverset), and credentials.
package zk
