package aurora

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/dewarhq/dewar/internal/safefile"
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

// errUnknownCluster is wrapped by the error for a cluster that is not in clusters.json.
var errUnknownCluster = errors.New("unknown cluster")

// findScheduler returns the address of a cluster's scheduler. Like Aurora's client, it reads
// clusters.json from AURORA_CONFIG_ROOT or /etc/aurora, and from ~/.aurora, which takes
// precedence. It returns "" if there is no such file.
func findScheduler(name string, env func(string) string) (address string, err error) {
	var known []string
	var found *cluster
	for _, dir := range []string{cmp.Or(env("AURORA_CONFIG_ROOT"), "/etc/aurora"), filepath.Join(env("HOME"), ".aurora")} {
		path := filepath.Join(dir, "clusters.json")
		clusters, err := readClusters(path)
		if err != nil {
			return "", fmt.Errorf("read %s: %w", path, err)
		}
		for _, c := range clusters {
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
		return "", fmt.Errorf("%w %s: clusters.json lists %s", errUnknownCluster, task.Quote(name), strings.Join(known, ", "))
	case found.SchedulerURI == "" && found.ZK != "" && found.Path != "":
		address, err = found.findLeader()
		if err != nil {
			return "", fmt.Errorf("%w at %s%s: %w", errNoLeader, found.ZK, found.Path, err)
		}
		return address, nil
	case found.SchedulerURI+found.ProxyURL == "":
		return "", fmt.Errorf("clusters.json has no address for cluster %s: set zk and scheduler_zk_path, or scheduler_uri (URL,URL for several nodes)", task.Quote(name))
	}
	return cmp.Or(found.SchedulerURI, found.ProxyURL), nil
}

// readClusters reads a JSON array of clusters, or an object whose values are clusters.
func readClusters(path string) (clusters []cluster, err error) {
	text, err := safefile.ReadText(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal([]byte(text), &clusters); err == nil {
		return clusters, nil
	}
	var named map[string]cluster
	if err := json.Unmarshal([]byte(text), &named); err != nil {
		return nil, err
	}
	for _, c := range named {
		clusters = append(clusters, c)
	}
	return clusters, nil
}
