package remote

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"

	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/mesos/localctl"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
)

// connect returns a client for the scheduler. If that belongs to the user's own local cluster,
// whose agents have no SSH server, connect sets o.local.
func (o *Options) connect() (*client.Client, error) {
	c, err := o.Client()
	if err != nil || len(c.URLs) != 1 {
		return c, err
	}
	if u, err := url.Parse(c.URLs[0]); err == nil && u.Scheme == "http" {
		o.local = localctl.Find(u.Host)
	}
	if o.local != nil {
		c.URLs = []string{"http://" + o.local.Address} // "localhost" has more than one address
	}
	return c, nil
}

// checkLocalTasks returns an error if a sandbox is outside the local cluster's directory. Another
// program can take the scheduler's port while the scheduler is down.
func checkLocalTasks(cluster *localctl.Cluster, tasks []*v1.Task) error {
	for _, t := range tasks {
		if rel, err := filepath.Rel(cluster.Dir, t.Directory); err != nil || !filepath.IsLocal(rel) {
			return fmt.Errorf("sandbox %s is outside the local cluster's directory %s", task.Quote(t.Directory), cluster.Dir)
		}
	}
	return nil
}

// runDirect runs a program on this host as the user that ssh would log in as: Options.User, or
// else the owner of the sandbox of t. A nil t means the current user.
func (o *Options) runDirect(ctx context.Context, t *v1.Task, program string, args ...string) error {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGHUP} // as when an SSH connection closes
	if t == nil {
		return o.run(cmd)
	}
	name := o.User
	if info, err := os.Stat(t.Directory); name == "" && err == nil && os.Geteuid() == 0 {
		name = strconv.Itoa(safefile.Owner(info))
	}
	user, err := sandbox.ResolveUser(name, nil)
	if err != nil {
		return jobutil.UsageErrorf("%w", err)
	}
	if user.UID != os.Geteuid() {
		credential := &syscall.Credential{Uid: uint32(user.UID), Gid: uint32(user.GID)}
		for _, group := range user.Groups {
			credential.Groups = append(credential.Groups, uint32(group))
		}
		cmd.SysProcAttr.Credential = credential
		cmd.Env = []string{ // the caller's environment may hold secrets
			"PATH=" + sandbox.DefaultPath, "HOME=" + t.Directory, "USER=" + user.Name, "LOGNAME=" + user.Name,
			"SHELL=" + sandbox.Shell, "TERM=" + os.Getenv("TERM"),
		}
	}
	return o.run(cmd)
}
