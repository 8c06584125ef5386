package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
)

// clusters is the measurement that gives the same work to Nomad and to Dewar's scheduler.
const clusters = "cluster"

// clusterRuns is the maximum number of runs of each contestant.
const clusterRuns = 5

// The contestants.
const (
	nomadColumn    = "Nomad"
	mesosColumn    = "Dewar on Mesos"
	localColumn    = "dewar local"
	baselineColumn = "baseline"
)

// contestant describes a system with one agent. It is the argument of "bench cluster".
type contestant struct {
	Name  string
	Nomad string // path of the nomad binary; empty for Dewar
	Bin   string // directory of Dewar's programs
	Mesos string // prefix of a Mesos installation; empty for dewar local
	Dir   string // empty directory for the run
	Quick bool
}

// contestants returns the systems that the options select.
func (b *bench) contestants() []contestant {
	var all []contestant
	if b.nomad != "" {
		all = append(all, contestant{Name: nomadColumn, Nomad: b.nomad})
	}
	if b.mesos != "" {
		all = append(all, contestant{Name: mesosColumn, Bin: b.bin, Mesos: b.mesos})
	}
	all = append(all, contestant{Name: localColumn, Bin: b.bin})
	if b.baseline != "" {
		all = append(all, contestant{Name: baselineColumn, Bin: b.baseline})
	}
	return all
}

// measureClusters runs the contestants in turn. It returns no rows if there is nothing to compare
// with, so that the recorded ones are kept.
func measureClusters(b *bench) ([]Row, error) {
	contestants := b.contestants()
	if len(contestants) == 1 {
		return nil, nil
	}
	mesosBuild, err := b.describeMesos()
	if err != nil {
		return nil, err
	}
	// An interrupt also reaches the current run, which ends early and is cleaned up.
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	samples := map[string][]float64{}
	for range min(b.times, clusterRuns) {
		for _, c := range contestants {
			values, err := b.runContestant(c)
			if err = errors.Join(err, ctx.Err()); err != nil {
				return nil, fmt.Errorf("%s: %w", c.Name, err)
			}
			fmt.Fprintf(os.Stderr, "  %s: %.4v\n", c.Name, values)
			for i, m := range clusterMetrics {
				samples[m.of(c.Name)] = append(samples[m.of(c.Name)], values[i])
			}
		}
	}
	var rows []Row
	for _, m := range clusterMetrics {
		for _, c := range contestants {
			if !m.appliesTo(c) {
				continue
			}
			row := Row{By: m.of(c.Name), Unit: m.unit, Values: samples[m.of(c.Name)]}
			if c.Mesos != "" {
				row.Mesos = mesosBuild
			}
			rows = append(rows, row)
		}
	}
	return rows, nil
}

// describeMesos returns the option -mesos-build, or else the version of the Mesos installation, if there
// is one. Mesos does not report how it was compiled.
func (b *bench) describeMesos() (string, error) {
	if b.mesos == "" || b.mesosBuild != "" {
		return b.mesosBuild, nil
	}
	version, err := exec.Command(filepath.Join(b.mesos, "sbin/mesos-master"), "--version").Output()
	if err != nil {
		return "", fmt.Errorf("read the version of Mesos: %w", err)
	}
	return strings.TrimSpace(string(version)) + ", with unknown build options", nil
}

// runContestant returns the clusterMetrics of one run, which has its own namespaces.
func (b *bench) runContestant(c contestant) (values []float64, err error) {
	if c.Dir, err = b.dir(); err != nil {
		return nil, err
	}
	c.Quick = b.quick
	if c.Nomad != "" {
		if err := checkNoNomad(cgroupRoot, "nomad", filepath.Base(c.Nomad)); err != nil {
			return nil, err
		}
		defer func() { err = errors.Join(err, removeNomadCgroups(cgroupRoot)) }()
	}
	cmd, err := c.command(b.self)
	if err != nil {
		return nil, err
	}
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, err
	}
	return values, json.Unmarshal(out, &values)
}

// clusterMain is "bench cluster CONTESTANT". It prints the clusterMetrics as JSON.
func clusterMain(args []string) error {
	var c contestant
	if err := json.Unmarshal([]byte(args[0]), &c); err != nil {
		return err
	}
	if err := checkNamespaces(); err != nil {
		return err
	}
	if err := setUpNamespaces(); err != nil {
		return err
	}
	values, err := runWorkload(c)
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(values)
}
