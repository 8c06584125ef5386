package job

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/cli/job/migrate"
	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task"
)

// importer is the state of one run of "dewar job import".
type importer struct {
	*importOptions
	migrator *migrate.Migrator
	lastRole string // the last role whose quota was imported
}

// selectJobs returns the Aurora jobs that the arguments select.
func (im *importer) selectJobs(ctx context.Context) ([]*migrate.Job, error) {
	all, err := im.migrator.From.Jobs(ctx)
	if err != nil || len(im.keys) == 0 {
		return all, err
	}
	var selected []*migrate.Job
	for _, arg := range im.keys {
		s, err := jobutil.ParseSelector(arg)
		if err != nil || s.Instances != nil {
			return nil, jobutil.UsageErrorf("invalid job key %s: expected ROLE/ENVIRONMENT/NAME, without instances", task.Quote(arg))
		}
		found := false
		for _, job := range all {
			matches, _ := filepath.Match(s.Pattern, job.Key.String()) // a malformed pattern matches nothing
			if !matches || s.Cluster != "" && s.Cluster != job.Cluster {
				continue
			}
			found = true
			if !slices.Contains(selected, job) {
				selected = append(selected, job)
			}
		}
		if found {
			continue
		}
		if imported, _ := filepath.Glob(filepath.Join(im.dir, s.Pattern+".yaml")); imported == nil || !im.adopt {
			return nil, jobutil.UsageErrorf("no job in Aurora matches %s", task.Quote(arg))
		}
		im.streams.Logf("nothing of %s is left in Aurora", arg)
	}
	return selected, nil
}

func (im *importer) importJob(ctx context.Context, job *migrate.Job) error {
	key := job.Key.String()
	if !fs.ValidPath(key) || strings.Count(key, "/") != 2 {
		return migrate.BlockedError("the job key is not a valid file name")
	}
	if err := im.migrator.From.Complete(ctx, job); err != nil {
		return err
	}
	path := filepath.Join(im.dir, key+".yaml")
	if err := im.writeJobFile(path, job); err != nil {
		return err
	}
	if err := im.importQuota(ctx, job.Key.Role); err != nil {
		return fmt.Errorf("import the quota of role %s: %w", job.Key.Role, err)
	}
	if !im.adopt {
		if job.Blocker != "" {
			im.streams.Logf("job %s cannot be adopted yet: %s", key, job.Blocker)
		}
		_, err := im.loader.Load(path, []string{key})
		return err
	}
	if !job.TaskConfig.IsService && job.CronSchedule == "" {
		return im.streams.Printf("job %s: left to finish in Aurora, because a batch job would start over in Dewar\n", key)
	}
	specs, err := im.loader.LoadPinned(ctx, path, []string{key})
	if err != nil {
		return err
	}
	if err := im.migrator.Adopt(ctx, job, specs[0]); err != nil {
		return err
	}
	return im.streams.Printf("job %s: adopted\n", key)
}

// writeJobFile writes a job's file unless it exists. Only the owner may read it, because command
// lines may contain passwords.
func (im *importer) writeJobFile(path string, job *migrate.Job) error {
	existing, err := os.ReadFile(path)
	switch {
	case err == nil && strings.Contains(string(existing), job.Header()):
		return im.streams.Printf("job %s: kept %s\n", job.Key, path)
	case err == nil:
		return migrate.BlockedError(path + " was not imported from the job's current configuration in Aurora; move the file away and run this command again")
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	content, err := job.File(im.timezone)
	if err != nil {
		return migrate.BlockedError(err.Error())
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	if err := safefile.Replace(path, []byte(content), 0o600, safefile.NoSync); err != nil {
		return err
	}
	return im.streams.Printf("job %s: wrote %s\n", job.Key, path)
}

// importQuota writes the command that sets a role's quota to quota.sh, and with --adopt also sets
// the quota.
func (im *importer) importQuota(ctx context.Context, role string) error {
	if role == im.lastRole {
		return nil
	}
	quota, err := im.migrator.From.Quota(ctx, role)
	if err != nil {
		return err
	}
	if quota != (task.Resources{}) {
		command := fmt.Sprintf("dewar quota set %s --cpu %v --ram %s --disk %s", text.ShellQuote(role), quota.CPU, quota.RAM, quota.Disk)
		if quota.GPU > 0 {
			command += fmt.Sprint(" --gpu ", quota.GPU)
		}
		if err := safefile.Replace(filepath.Join(im.dir, role, "quota.sh"), []byte(command+"\n"), 0o644, safefile.NoSync); err != nil {
			return err
		}
		if im.adopt {
			if err := im.migrator.AdoptQuota(ctx, role, quota); err != nil {
				return err
			}
		}
	}
	im.lastRole = role
	return nil
}
