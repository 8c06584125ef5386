package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/dewarhq/dewar/test/traffic"
)

// failedRequests is the measurement that sends requests through examples/shop.
const failedRequests = "traffic"

// measureTraffic counts the requests that each event fails, once.
func measureTraffic(b *bench) (rows []Row, err error) {
	for _, program := range traffic.Programs {
		if _, err := exec.LookPath(program); err != nil {
			fmt.Fprintf(os.Stderr, "  skipped: %v\n", err)
			return nil, nil
		}
	}
	dir, err := b.dir()
	if err != nil {
		return nil, err
	}
	shop, err := traffic.Start(b.bin, "examples/shop", dir)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, shop.Close()) }()
	load := traffic.Load{Rate: 50, Timeout: 5 * time.Second, CacheDNS: 5 * time.Second}
	for _, event := range traffic.Events {
		for _, target := range event.Targets {
			name := trafficRow(event, target)
			result, err := shop.Measure(event, target, load)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
			if len(result.Failures) > 0 {
				fmt.Fprintf(os.Stderr, "  %s: first failure: %v\n", name, result.Failures[0])
			}
			rows = append(rows, Row{By: name, Unit: fmt.Sprint("of ", result.Sent), Values: []float64{float64(len(result.Failures))}})
			if b.quick {
				return rows, nil
			}
		}
	}
	return rows, nil
}

func trafficRow(event traffic.Event, target string) string {
	return target + ": " + strings.ToLower(event.Name)
}

func (r *Report) trafficTable() [][]string {
	lines := [][]string{append([]string{"Failed requests, Dewar " + r.version(failedRequests, "")}, traffic.Targets...)}
	for _, event := range traffic.Events {
		line := []string{event.Name}
		for _, target := range traffic.Targets {
			line = append(line, r.cell(failedRequests, trafficRow(event, target)))
		}
		lines = append(lines, line)
	}
	return lines
}
