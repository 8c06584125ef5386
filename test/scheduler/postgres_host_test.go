package scheduler

import (
	"fmt"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/registry"
)

// TestPostgresBackupOnHost backs up and restores the manual's database task, by the manual.
func TestPostgresBackupOnHost(t *testing.T) {
	needs.FullCheck(t)
	needs.Root(t)
	needs.Time(t)
	needs.File(t, "/usr/lib/postgresql/*/bin/postgres")
	t.Parallel()
	g := newHostGuide(t)
	g.edits = []string{"5440", strconv.Itoa(g.hostPort), "interval: 5s", "interval: 200ms", "initdb ", "initdb --no-sync --wal-segsize 1 "}
	g.save(ordersGuide, "Run the database")
	g.backUpAndRestoreOnHost()
}

// TestPostgresImageBackupOnHost does the same with an image, whose files only its own users can read.
func TestPostgresImageBackupOnHost(t *testing.T) {
	needs.FullCheck(t)
	needs.Root(t)
	needs.Time(t)
	bin := filepath.Dir(needs.File(t, "/usr/lib/postgresql/*/bin/postgres"))
	programs.Container(t)
	t.Parallel()
	images := registry.Start(t)
	images.PushLayers("postgres", postgresConfig(bin, "/var/lib/postgresql/data"), packPostgres(t, bin))
	g := newHostGuide(t)
	g.writeFile("db.yaml", fmt.Sprintf(`name: db
image: %s/postgres
storage: [{name: data, size: 1GB, path: /var/lib/postgresql/data}]
processes:
  - name: postgres
    env: {PGPORT: %d}
    secrets: {POSTGRES_PASSWORD: db-password}
    check: {role: readiness, interval: 2s, shell: pg_isready -h 127.0.0.1}
`, images.Host, g.hostPort))
	g.backUpAndRestoreOnHost()
}

// newHostGuide returns a guide without a cluster.
func newHostGuide(t *testing.T) *postgresGuide {
	needs.Program(t, "psql")
	dir := passwordDir(t)
	env := []string{"DEWAR_ROOT=" + dir + "/tasks", "DEWAR_SECRETS=" + dir, "DEWAR_IMAGES=" + dir + "/images"}
	g := &postgresGuide{tutorial: &tutorial{localFixture: newLocal(t), dir: dir, env: env}, hostPort: ports.Port(t)}
	t.Cleanup(func() { _ = g.command("dewar kill --now db; dewar wait db").Run() }) // they report KILLED
	return g
}

func (g *postgresGuide) backUpAndRestoreOnHost() {
	const deploy = "dewar run --detach --replace --wait --user nobody db.yaml"
	awaitRows := func(rows int) {
		g.Helper()
		g.runLine("dewar wait --ready db")
		g.rows = rows
		g.checkAndAddRow()
	}
	g.runLine(deploy)
	g.query("create table t (n int); insert into t values (1)")
	g.follow(backupGuide, "Back up a volume")
	g.runLine("stat -c %a db.tar.gz | grep -x 600")
	awaitRows(1)
	g.follow(backupGuide, "Restore a volume")
	awaitRows(1)

	g.runLine("cp db.tar.gz good.tar.gz && truncate -s 100K db.tar.gz")
	g.checkFails("Restore a volume", "Unexpected EOF")
	g.runLine("tar -czf db.tar.gz -T /dev/null")
	g.checkFails("Restore a volume", "the archive is empty")
	g.runLine("dewar start db")
	awaitRows(2)

	g.runLine("dewar stop db && dewar volume rm --local --yes db && mv good.tar.gz db.tar.gz")
	g.follow(backupGuide, "Restore a volume")
	awaitRows(1)
}
