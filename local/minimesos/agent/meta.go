package agent

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/local/minimesos/link"
)

// metaStore is the directory in which an agent checkpoints its state for a later agent:
//
//	meta/lock                locked by the running agent
//	meta/agent.json          an agentRecord
//	meta/resources.json      the reservations
//	meta/runs/<container>    a run
//	meta/orphans/<container> a run of an earlier agent ID
type metaStore struct {
	dir      string
	lockFile *os.File
}

const (
	runsDir    = "runs"
	orphansDir = "orphans"
)

// agentRecord identifies an agent to its master and its executors.
type agentRecord struct {
	ID    *mesos.AgentID
	Port  int
	Drain *link.Drain
}

func openMeta(workDir string) (m metaStore, err error) {
	m.dir = filepath.Join(workDir, "meta")
	for _, dir := range []string{runsDir, orphansDir} {
		if err := os.MkdirAll(filepath.Join(m.dir, dir), 0o755); err != nil {
			return m, err
		}
	}
	return m, m.lock()
}

// lock locks the directory. Only one agent may use it at a time, in this process or any
// other.
func (m *metaStore) lock() error {
	if m.lockFile != nil {
		return nil
	}
	f, err := os.OpenFile(filepath.Join(m.dir, "lock"), os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return err
	}
	if err := filelock.Flock(f, filelock.Exclusive|filelock.NoWait); err != nil {
		f.Close()
		return fmt.Errorf("lock %s (is another agent using it?): %w", m.dir, err)
	}
	m.lockFile = f
	return nil
}

func (m *metaStore) close() {
	_ = filelock.Unlock(m.lockFile) // closing is not enough, because a child that is being forked holds the file, too
	m.lockFile.Close()
	m.lockFile = nil
}

func (m *metaStore) load() (record agentRecord, runs []*run, err error) {
	b, err := os.ReadFile(filepath.Join(m.dir, "agent.json"))
	if errors.Is(err, os.ErrNotExist) {
		return record, nil, nil
	}
	if err == nil {
		err = json.Unmarshal(b, &record)
	}
	if err != nil {
		return record, nil, fmt.Errorf("recover the agent's checkpoint: %w", err)
	}
	runs, err = m.loadRuns(runsDir)
	return record, runs, err
}

func (m *metaStore) loadRuns(dir string) (runs []*run, err error) {
	entries, err := os.ReadDir(filepath.Join(m.dir, dir))
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		if strings.Contains(entry.Name(), ".new") {
			continue
		}
		r := &run{}
		b, err := os.ReadFile(filepath.Join(m.dir, dir, entry.Name()))
		if err == nil {
			err = json.Unmarshal(b, r)
		}
		if err != nil {
			return nil, fmt.Errorf("recover the agent's executors: %w", err)
		}
		runs = append(runs, r)
	}
	return runs, nil
}

func (m *metaStore) saveAgent(record agentRecord) error { return m.replace("agent.json", record) }
func (m *metaStore) saveRun(r *run) error               { return m.replace(filepath.Join(runsDir, r.Container), r) }
func (m *metaStore) replace(name string, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return safefile.Replace(filepath.Join(m.dir, name), b, 0o600, safefile.NoSync)
}

func (m *metaStore) removeRun(container string) error {
	err := os.Remove(filepath.Join(m.dir, runsDir, container))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return err
}

// recoverRuns takes over the runs of an earlier agent, and waits for their executors.
func (m *machine) recoverRuns(runs []*run) {
	for _, r := range runs {
		f := m.framework(*r.Framework.ID)
		if f == nil {
			f = &framework{info: r.Framework}
			m.frameworks = append(m.frameworks, f)
		}
		f.runs = append(f.runs, r)
	}
	if len(runs) > 0 {
		m.phase = recovering
		m.recoveryDeadline = m.now.Add(m.config.ReregistrationTimeout)
	}
}
