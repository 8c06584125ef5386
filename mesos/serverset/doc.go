// Package serverset writes ServerSets, the format in which Aurora publishes services in
// ZooKeeper: a directory with one ephemeral, sequential node for each member.
//
// Executors announce tasks this way (executor/announce), and schedulers their leader
// (scheduler/thrift). When to add or replace a node is up to those packages.
package serverset
