package aurora

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/dewarhq/dewar/task"
)

// cluster is an entry of clusters.json.
type cluster struct {
	Name         string      `json:"name"`
	SchedulerURI string      `json:"scheduler_uri"`
	ProxyURL     string      `json:"proxy_url"`
	ZK           string      `json:"zk"`
	ZKPort       json.Number `json:"zk_port"`
	Path         string      `json:"scheduler_zk_path"`
}

// ErrNoCluster is in the error for a cluster that clusters.json does not have.
var ErrNoCluster = errors.New("there is no cluster")

// Scheduler returns the address of a cluster's scheduler, from the clusters.json where Aurora's
// client looks for it: in AURORA_CONFIG_ROOT or /etc/aurora, and in ~/.aurora, which counts more.
// It is empty if there is no such file.
func Scheduler(name string, env func(string) string) (address string, err error) {
	var known []string
	var found *cluster
	for _, dir := range []string{cmp.Or(env("AURORA_CONFIG_ROOT"), "/etc/aurora"), filepath.Join(env("HOME"), ".aurora")} {
		path := filepath.Join(dir, "clusters.json")
		all, err := readClusters(path)
		if err != nil {
			return "", fmt.Errorf("read %s: %w", path, err)
		}
		for _, c := range all {
			known = append(known, c.Name)
			if c.Name == name {
				found = &c
			}
		}
	}
	switch {
	case len(known) == 0:
		return "", nil
	case found == nil:
		return "", fmt.Errorf("%w %s in clusters.json: it has %s", ErrNoCluster, task.Quote(name), strings.Join(known, ", "))
	case found.SchedulerURI == "" && found.ZK != "" && found.Path != "":
		if address, err = found.leader(); err != nil {
			return "", fmt.Errorf("%w at %s%s: %w", ErrNoLeader, found.ZK, found.Path, err)
		}
		return address, nil
	case found.SchedulerURI+found.ProxyURL == "":
		return "", fmt.Errorf("clusters.json has no address of the cluster %s: write zk and scheduler_zk_path, or scheduler_uri, with several nodes as URL,URL", task.Quote(name))
	}
	return cmp.Or(found.SchedulerURI, found.ProxyURL), nil
}

// readClusters reads a list of clusters, or an object that has them as values.
func readClusters(path string) (all []cluster, err error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(text, &all); err == nil {
		return all, nil
	}
	var named map[string]cluster
	if err := json.Unmarshal(text, &named); err != nil {
		return nil, err
	}
	for _, c := range named {
		all = append(all, c)
	}
	return all, nil
}
