package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"syscall"
	"time"
)

const (
	listTasks      = "listing 1,000 finished tasks"
	scrapeTasks    = "scraping 1,000 active tasks, CPU"
	listCPURow     = "dewar, CPU"
	firstListRow   = "dewar, first listing"
	firstScrapeRow = "dewar, first scrape"

	listedTasks = 1000
	realTasks   = 10 // the others are hard links to their files

	// scrapedService has two processes, a memory limit and a check.
	scrapedService = `resources: {ram: 100MB}
processes:
  - {name: fetch, cmdline: echo fetched}
  - name: api
    after: [{process: fetch}]
    check: {shell: "true", interval: 10s, timeout: 9s, initial_interval: 0, action: none}
    cmdline: exec sleep 600`
)

// linkTask creates a task directory with hard links to the files of another, without its runs
// and sandbox. The copy shares the original's locks, cgroups and journal.
func linkTask(from, to string) error {
	entries, err := os.ReadDir(from)
	errs := []error{err, os.MkdirAll(to, 0o755)}
	for _, e := range entries {
		if !e.Type().IsRegular() {
			continue
		}
		if err := os.Link(filepath.Join(from, e.Name()), filepath.Join(to, e.Name())); !errors.Is(err, fs.ErrNotExist) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// finishedTasks returns a task root with finished tasks of 10 to 100 processes.
func (b *bench) finishedTasks() (root string, err error) {
	if root, err = b.dir(); err != nil {
		return "", err
	}
	for i := range realTasks {
		run, err := b.newRun(wide("batch", 10*(i+1), 10))
		if err != nil {
			return "", err
		}
		if _, err := timed(run.command(isolationAuto)); err != nil {
			return "", err
		}
		for n := i; n < listedTasks; n += realTasks {
			if err := linkTask(string(run.dir()), filepath.Join(root, fmt.Sprint("batch-", n))); err != nil {
				return "", err
			}
		}
	}
	return root, nil
}

// measureListing measures "dewar status". The first listing of a task also caches its summary.
func measureListing(b *bench) ([]Row, error) {
	root, err := b.finishedTasks()
	if err != nil {
		return nil, err
	}
	time.Sleep(b.settleTime())
	rows := newRows("ms", dewarRow, listCPURow, firstListRow)
	uncached := min(b.times, 3) // each of these has a new cache, and the others reuse the last
	var cache string
	for i := range uncached + b.times {
		if i < uncached {
			if cache, err = b.dir(); err != nil {
				return nil, err
			}
		}
		cmd := b.dewar("status", "--root", root, "--mesos-root", root)
		cmd.Env = append(cmd.Env, "XDG_CACHE_HOME="+cache)
		start := time.Now()
		out, err := cmd.Output()
		ms := float64(time.Since(start)) / 1e6
		if n := bytes.Count(out, []byte("SUCCESS")); err != nil || n != listedTasks {
			return nil, errors.Join(fmt.Errorf("dewar status listed %d successful tasks, want %d", n, listedTasks), err)
		}
		if i < uncached {
			rows[2].Values = append(rows[2].Values, ms)
			continue
		}
		rows[0].Values = append(rows[0].Values, ms)
		rows[1].Values = append(rows[1].Values, float64(cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime())/1e6)
	}
	return rows, nil
}

// measureScrape measures the observer of a Mesos agent's work directory.
func measureScrape(b *bench) (rows []Row, err error) {
	agent, err := b.dir()
	if err != nil {
		return nil, err
	}
	var runs []*runningTask
	for range realTasks {
		run, startErr := b.startService()
		if startErr != nil {
			return nil, startErr
		}
		defer func() { err = errors.Join(err, run.kill()) }()
		runs = append(runs, run)
	}
	time.Sleep(b.settleTime())
	for i := range listedTasks {
		container := filepath.Join(agent, fmt.Sprintf("slaves/a/frameworks/f/executors/e%d/runs/c%d", i, i))
		if err := linkTask(string(runs[i%realTasks].dir()), container); err != nil {
			return nil, err
		}
	}
	observer, url, err := b.startObserver(agent)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, observer.Process.Signal(syscall.SIGTERM), observer.Wait()) }()
	rows = newRows("ms", firstScrapeRow, dewarRow)
	for i := range 1 + b.times {
		time.Sleep(b.settleTime()) // the journals grow between scrapes
		ms, err := scrapeOnce(observer.Process.Pid, url)
		if err != nil {
			return nil, err
		}
		row := &rows[min(i, 1)]
		row.Values = append(row.Values, ms)
	}
	return rows, nil
}

func (b *bench) startService() (*runningTask, error) {
	dir, err := b.dir()
	if err != nil {
		return nil, err
	}
	run := &runningTask{b: b, root: filepath.Join(dir, "tasks"), file: filepath.Join(dir, "service.yaml")}
	if err := os.WriteFile(run.file, []byte(scrapedService), 0o644); err != nil {
		return nil, err
	}
	_, err = timed(run.command("--detach", isolationAuto))
	return run, err
}

// startObserver starts an observer of an agent's work directory, and returns the URL of its
// metrics.
func (b *bench) startObserver(agent string) (cmd *exec.Cmd, url string, err error) {
	output, err := os.Create(filepath.Join(agent, "observer.log"))
	if err != nil {
		return nil, "", err
	}
	defer output.Close()
	cmd = exec.Command(filepath.Join(b.bin, "dewar-observer"), "--listen", "127.0.0.1:0", "--root", filepath.Join(agent, "tasks"), "--mesos-root", agent)
	cmd.Stderr = output
	if err := cmd.Start(); err != nil {
		return nil, "", err
	}
	address := regexp.MustCompile(`http://\S+/metrics`)
	err = waitFor("the observer has started", time.Minute, func() bool {
		text, _ := os.ReadFile(output.Name()) // an error causes the timeout
		url = string(address.Find(text))
		return url != ""
	})
	if err != nil {
		return nil, "", errors.Join(err, cmd.Process.Kill(), cmd.Wait())
	}
	return cmd, url, nil
}

// scrapeOnce returns the CPU time that the observer uses during one compressed scrape.
func scrapeOnce(pid int, url string) (ms float64, err error) {
	before, err := readCPUUse(pid)
	if err != nil {
		return 0, err
	}
	resp, err := http.Get(url)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if n := bytes.Count(text, []byte("\ndewar_task_ready{")); err != nil || n != listedTasks {
		return 0, errors.Join(fmt.Errorf("the scrape has %d active tasks, want %d", n, listedTasks), err)
	}
	after, err := readCPUUse(pid)
	return (after.ticks - before.ticks) * 10, err // a tick is 10 ms
}
