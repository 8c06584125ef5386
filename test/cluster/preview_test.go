package cluster_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/test/cluster"
)

// writeShop writes a job file and, next to it, shop.env. It returns the path of the job file.
func (f fixture) writeShop(jobFields, taskFields, env string) string {
	f.Helper()
	return f.writeShopOfKind("service: true, update_config: {watch: 1s}, "+jobFields, "env_file: shop.env, "+taskFields, env)
}

// writeShopOfKind is like writeShop, but the fields decide the kind of job, and whether it reads shop.env.
func (f fixture) writeShopOfKind(jobFields, taskFields, env string) string {
	f.Helper()
	dir := f.TempDir()
	job := fmt.Sprintf(`jobs: [{role: www, environment: prod, name: shop, %s
  task: {name: shop, resources: {cpu: 0.1, ram: 32MB}, %s}}]`, jobFields, taskFields)
	for name, text := range map[string]string{"job.yaml": job, "shop.env": env} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			f.Fatal(err)
		}
	}
	return filepath.Join(dir, "job.yaml")
}

const shopProcesses = "processes: [{name: web, cmdline: serve}]"

func TestDiffsPrintNoPasswords(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		const env = "DATABASE_URL=postgres://shop:hunter2@db1/shop\nPAYMENT_KEY=hunter3\n"
		expectHidden := func(status int, command, want string) {
			f.Helper()
			out, got := f.TryDewar(strings.Fields(command)...)
			if got != status || !strings.Contains(out, want) || strings.Contains(out, "hunter") {
				f.Errorf("dewar %s exited with status %d, want %d, %q and no password in:\n%s", command, got, status, want, out)
			}
		}
		f.expect(0, "job run "+f.writeShop("", shopProcesses, env))
		rotated := f.writeShop("", shopProcesses, strings.Replace(env, "hunter3", "hunter4", 1))
		for want, path := range map[string]string{
			"env.PAYMENT_KEY":  rotated,
			"env.DATABASE_URL": f.writeShop("", shopProcesses, "PAYMENT_KEY=hunter3\n"),
			"processes[seed]":  f.writeShop("", "processes: [{name: web, cmdline: serve}, {name: seed, cmdline: ls}]", env),
			"xxxxx@db2":        f.writeShop("", `processes: [{name: web, cmdline: "cd /\nserve postgres://shop:hunter5@db2"}]`, env),
			"visible":          f.writeShop("", "env: {MODE: visible}, "+shopProcesses, env),
		} {
			expectHidden(0, "job run --dry-run "+path, want)
			expectHidden(1, "job diff "+path, want)
			expectHidden(1, "job diff --json "+path, want)
		}
		expectHidden(0, "job run "+rotated, "shop")
		expectHidden(0, "job revisions --diff www/prod/shop", "PAYMENT_KEY")
		expectHidden(0, "job revert --dry-run www/prod/shop", "PAYMENT_KEY")
	})
}

// An operator who chooses a revision must see what the job file itself has changed.
func TestDiffsShowValuesOfJobFile(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		release := func(version string) string {
			return f.writeShop("", "env: {VERSION: "+version+"}, "+shopProcesses, "KEY=hunter-"+version+"\n")
		}
		const hidden = `env.KEY: "xxxxx" → "xxxxx"`
		f.expect(0, "job run "+release("v1"))
		f.expect(1, "job diff "+release("v2"), hidden, `env.VERSION: "v1" → "v2"`)
		f.expect(0, "job run "+release("v2"))
		f.expect(0, "job revisions --diff www/prod/shop", hidden, `env.VERSION: "v1" → "v2"`)
		f.expect(0, "job revert --dry-run www/prod/shop", hidden, `env.VERSION: "v2" → "v1"`)
		f.expect(0, "job revert --wait www/prod/shop")
		f.expect(1, "job diff "+release("v3"), hidden, `env.VERSION: "v1" → "v3"`)

		// The request of another client does not say which values are from an env_file.
		job := must(jobutil.ReadJob(f.Context(), f.Client, "www/prod/shop"))
		job.Task.Processes[0].Env["KEY"] = "hunter-v4"
		must(f.Client.UpdateJob(f.Context(), &job, client.UpdateOptions{}))
		if out, _ := f.TryDewar("job", "revisions", "--diff", "www/prod/shop"); !strings.Contains(out, "revision 4,") || strings.Contains(out, "hunter") {
			f.Errorf("want revision 4 and no password in:\n%s", out)
		}
	})
}

// Each revision remembers its env_file, also if a revert has created it.
func TestDiffsAfterRevertAndWithoutEnvFile(t *testing.T) {
	for kind, kindField := range map[string]string{"service": "service: true, update_config: {watch: 1s}", "cron": "cron_schedule: 0 0 1 7 *"} {
		t.Run(kind, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1}, func(f fixture) {
				write := func(taskFields, env string) string {
					return f.writeShopOfKind(kindField+",", taskFields+", "+shopProcesses, env)
				}
				expectDiff := func(status int, command string, want ...string) {
					f.Helper()
					f.expect(status, command, want...)
					if out, _ := f.TryDewar(strings.Fields(command)...); strings.Contains(out, "hunter") {
						f.Errorf("dewar %s printed a password:\n%s", command, out)
					}
				}
				first := write("env_file: shop.env, env: {MODE: one}", "KEY=hunter1\n")
				second := write("env_file: shop.env, env: {MODE: two}", "KEY=hunter2\n")
				inline := write("env: {MODE: three, KEY: public}", "")

				f.expect(0, "job run "+first)
				expectDiff(1, "job diff "+second, `MODE: "one" → "two"`, `KEY: "xxxxx" → "xxxxx"`)
				f.expect(0, "job run "+second)
				expectDiff(0, "job revisions --diff shop", `MODE: "one" → "two"`, `KEY: "xxxxx" → "xxxxx"`)
				expectDiff(0, "job revert --dry-run shop", `MODE: "two" → "one"`, `KEY: "xxxxx" → "xxxxx"`)

				f.expect(0, "job revert www/prod/shop")
				if kind == "service" {
					f.awaitUpdate("www/prod/shop")
				}
				expectDiff(0, "job diff "+first)
				expectDiff(1, "job diff "+inline, `MODE: "one" → "three"`, `KEY: "xxxxx" → "public"`)
				f.expect(0, "job run "+inline)
				expectDiff(0, "job revisions --diff shop", `MODE: "one" → "three"`, `KEY: "xxxxx" → "public"`)
			})
		})
	}
}

func TestDryRunTellsWhetherTasksAreReplaced(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		f.expect(0, "job run "+f.writeShop("", shopProcesses, ""))
		contact := f.writeShop("contact: a@example.org,", "umask: 022, "+shopProcesses, "")
		f.expect(0, "job run --dry-run "+contact, "shop: update; no instance needs to be replaced")
		f.expect(0, "job run --dry-run "+f.writeShop("", "umask: 027, "+shopProcesses, ""), "shop: rolling update")
		f.expect(0, "job run --dry-run "+f.writeShop("", "umask: 022, "+shopProcesses, ""), "shop: unchanged")
		f.expect(0, "job run "+contact, "no instance needs to be replaced")
	})
}
