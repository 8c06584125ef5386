// Package minimesos is a Mesos cluster in one process, for tests and for experiments on
// one machine. It has a master and N agents on the loopback interface. They serve Mesos'
// v1 HTTP API, and start executors as real processes.
//
//	schedulers ── HTTP ──▶ master ── link ──▶ agent 0 ◀── HTTP ── executors
//	                          └────── link ──▶ agent 1 ◀── HTTP ── executors
//
// Faults can be injected deliberately and repeatably. Messages can be lost, delayed or
// repeated (Inject, with the rules of package faults), and connections can be closed and
// refused. Masters and agents can be stopped, started again with their stored state,
// frozen, and cut off from each other. Messages between them are not stored. Random
// decisions depend on Config.Seed.
//
// Its behaviour is tested against a real Mesos 1.11: TestReplay replays recorded
// conversations, and compares the answers. A table lists the differences with their
// reasons.
//
// Deliberately absent: the behaviour of master and agent, which is in packages master and
// agent; and elections, because there is only one master.
package minimesos
