// Command bench measures Dewar and comparable programs, and writes the tables of
// docs/contributing/benchmarks.md, which describes the methods.
//
//	go run ./test/cmd/bench -bin bin [-nomad PATH] [-baseline DIR] [-only RE] [-json FILE] [-doc FILE]
//
// It measures the programs in -bin and the peers that are installed (bash, runc, s6, runit,
// supervisord). Programs that are compared take turns, so that a busy moment affects all of them.
//
// The measurement "cluster" requires root. It compares dewar local with -nomad, with the build in
// -baseline, and with Dewar on the Mesos in DEWAR_TEST_MESOS, and is skipped without any of them.
// The results name that Mesos as -mesos-build describes it.
// Each run has new mount, network and PID namespaces with only a loopback interface. Nomad is never
// executed outside of them, or on a host that has another Nomad.
//
// The measurement "listing 100 old tasks" also measures the build in -baseline.
//
// The measurement "traffic" reads examples/shop in the working directory; see test/traffic.
//
// The measurement "idle" is in no table. It checks the guarantee that an idle task uses no CPU time.
//
// This program is its own payload; see commands.
package main
