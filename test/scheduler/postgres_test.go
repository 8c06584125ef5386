package scheduler

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/registry"
)

// postgresLayer packs the host's PostgreSQL. Like that of the official image, its entry point starts as
// root, gives only PGDATA to postgres, and trusts local clients by default. It does not repair modes.
const postgresLayer = `umask 022; mkdir root; cd root
programs="$0/postgres $0/initdb $0/pg_isready $0/../lib/plpgsql.so $0/../lib/dict_snowball.so /usr/bin/setpriv /usr/bin/tar /usr/bin/find /usr/bin/dash"
cp -rL --parents $programs $(ldd $programs | grep -o '/[^ ]* (' | tr -d '(' | sort -u) /usr/share/postgresql /usr/share/zoneinfo/UTC .
mkdir bin etc; mkdir -m 1777 tmp; cp "$1" bin/busybox; ln -s /usr/bin/dash bin/sh
cp /usr/bin/gzip bin/gzip; printf '#!/bin/sh\nexec /bin/gzip --fast "$@"' | install /dev/stdin usr/bin/gzip
for name in $("$1" --list); do test -e bin/$name || ln -s busybox bin/$name; done
printf 'root:x:0:0::/:\npostgres:x:999:999::/:\n' >etc/passwd; printf 'root:x:0:\npostgres:x:999:\n' >etc/group
install -d -o 999 -g 999 -m 1777 var/lib/postgresql var/lib/postgresql/data var/run/postgresql
install /dev/stdin bin/docker-entrypoint.sh <<'END'
#!/bin/sh -e
if test $(id -u) = 0; then
	mkdir -p "$PGDATA"; chown postgres "$PGDATA"
	exec setpriv --reuid postgres --regid postgres --clear-groups "$0" "$@"
fi
echo "${POSTGRES_PASSWORD:?}" >/tmp/password
test -e "$PGDATA/PG_VERSION" || initdb --no-sync --no-locale --wal-segsize 1 --pwfile /tmp/password $POSTGRES_INITDB_ARGS
exec "$@" -F -h 127.0.0.1
END
tar --numeric-owner -cf ../layer.tar .`

// packPostgres returns the path of postgresLayer, given the directory of the host's programs.
func packPostgres(t *testing.T, bin string) string {
	pack := exec.Command("sh", "-ec", postgresLayer, bin, needs.Program(t, "busybox"))
	pack.Dir = t.TempDir()
	if out, err := pack.CombinedOutput(); err != nil {
		t.Fatalf("pack the image: %v\n%s", err, out)
	}
	return pack.Dir + "/layer.tar"
}

func postgresConfig(bin, data string) registry.Config {
	return registry.Config{
		Entrypoint: []string{"docker-entrypoint.sh"}, Cmd: []string{"postgres"}, StopSignal: "SIGINT",
		Env: []string{"PATH=/usr/bin:/bin:" + bin, "PGDATA=" + data},
	}
}

// postgresGuide follows the manual with a PostgreSQL image.
type postgresGuide struct {
	*tutorial
	rows     int // in the table
	hostPort int // of a server that "dewar run" has started; 0 in a cluster
}

// TestPostgresGuides runs the manual's PostgreSQL examples for an ordinary role, with the data below the
// top of the volume, as in postgres:18, and at its top, as in postgres:16.
func TestPostgresGuides(t *testing.T) {
	needs.FullCheck(t)
	needs.Root(t)
	needs.Time(t)
	postgresBin := filepath.Dir(needs.File(t, "/usr/lib/postgresql/*/bin/postgres"))
	needs.Program(t, "psql")
	programs.Container(t)
	t.Parallel()
	layer := packPostgres(t, postgresBin)
	images, store := registry.Start(t), t.TempDir()
	start := func(t *testing.T, tag, volume, data string) *postgresGuide {
		images.PushLayers(tag, postgresConfig(postgresBin, volume+data), layer)
		g := startPostgresGuide(t, store)
		image := "image: " + images.Host + "/" + tag
		g.edits = []string{"# image: postgres:18", image, "image: postgres:18", image, "image: postgres:16", image,
			"/var/lib/postgresql}", volume + "}", "www", "nobody", "counter", "db"}
		g.follow(statefulGuide, "With an image")
		g.query("create table t (n int)")
		g.checkAndAddRow()
		return g
	}
	t.Run("18", func(t *testing.T) {
		t.Parallel()
		g := start(t, "postgres:18", "/var/lib/postgresql", "/18/docker")
		g.checkRequiresPassword(g.port())
		g.runLine("sed -i 's/env: {/&RELEASE: two, /' db.yaml && dewar job run db.yaml")
		g.checkAndAddRow()
		g.backUpAndRestore()
		g.failToRestore()
		g.move()
	})
	t.Run("16", func(t *testing.T) {
		t.Parallel()
		g := start(t, "postgres:16", "/var/lib/postgresql/data", "")
		g.backUpAndRestore()
		g.runComposeExample(store)
	})
}

const (
	statefulGuide    = "guides/stateful-services.md"
	backupGuide      = "../examples/backup/README.md"
	ordersGuide      = "../examples/orders/README.md"
	postgresJob      = "/v1/jobs/nobody/prod/db"
	postgresPassword = "change-me"
)

// passwordDir returns a new directory that has the secret db-password of nobody.
func passwordDir(t *testing.T) string {
	dir := t.TempDir()
	err := errors.Join(os.Chmod(filepath.Dir(dir), 0o755), os.Mkdir(dir+"/nobody", 0o700),
		os.WriteFile(dir+"/nobody/db-password", []byte(postgresPassword), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func startPostgresGuide(t *testing.T, store string) *postgresGuide {
	cluster, dir := newLocal(t, "--agents", "2", "--switch-user"), passwordDir(t)
	cluster.cluster.Env = append(cluster.cluster.Env, "DEWAR_SECRETS="+dir, "DEWAR_IMAGES="+store)
	return &postgresGuide{tutorial: newTutorial(t, cluster.startCluster(), dir)}
}

func (g *postgresGuide) port() int {
	if g.hostPort != 0 {
		return g.hostPort
	}
	return g.running(postgresJob)[0].Ports["sql"]
}

func psql(port int, password, sql string) string {
	return fmt.Sprintf("PGPASSWORD=%s psql -wqAt -h 127.0.0.1 -p %d -U postgres -c '%s'", password, port, sql)
}

func (g *postgresGuide) query(sql string) string {
	g.runLine(psql(g.port(), postgresPassword, sql))
	return strings.TrimSpace(g.output)
}

func (g *postgresGuide) checkRequiresPassword(port int) {
	g.runLine(psql(port, "", "select 1") + " 2>&1 | grep 'no password supplied'")
}

func (g *postgresGuide) checkAndAddRow() {
	g.Helper()
	if got := g.query("select count(*) from t; insert into t values (1)"); got != strconv.Itoa(g.rows) {
		g.Fatalf("the table has %s rows, want %d", got, g.rows)
	}
	g.rows++
}

func (g *postgresGuide) backUpAndRestore() {
	g.follow(backupGuide, "Back up a job's volume")
	saved := g.rows
	g.checkAndAddRow()
	g.save(backupGuide, "Restore a volume")
	g.follow(backupGuide, "Restore a job's volume")
	g.rows = saved
	g.checkAndAddRow()
}

// checkFails pastes the last block of a section, which must fail with a message.
func (g *postgresGuide) checkFails(heading, message string) {
	g.Helper()
	blocks := codeBlock.FindAllStringSubmatch(g.readSection(backupGuide, heading), -1)
	block := blocks[len(blocks)-1][3]
	out, err := g.command(strings.ReplaceAll(block, "host1", g.host)).CombinedOutput()
	if err == nil || !strings.Contains(string(out), message) {
		g.Fatalf("%s: got %v, want a failure with %q:\n%s", heading, err, message, out)
	}
}

func (g *postgresGuide) failToRestore() {
	g.runLine("truncate -s 100K db.tar.gz")
	g.checkFails("Restore a job's volume", "Unexpected EOF")
	g.runLine("tar -czf db.tar.gz -T /dev/null")
	g.checkFails("Restore a job's volume", "the archive is empty")
	g.runLine("dewar job run db.yaml")
	g.checkAndAddRow()
}

// move first forgets the image in maintenance.yaml, which must stop the procedure.
func (g *postgresGuide) move() {
	g.host = g.running(postgresJob)[0].Host
	g.runLine("sed -i.complete /image:/d maintenance.yaml")
	g.checkFails("Retire a host", "Permission denied")
	g.runLine("mv maintenance.yaml.complete maintenance.yaml && rm -r move")
	g.follow(backupGuide, "Retire a host")
	g.checkAndAddRow()
	if host := g.running(postgresJob)[0].Host; host == g.host {
		g.Errorf("the instance is still on %s", host)
	}
}

func (g *postgresGuide) runComposeExample(store string) {
	port := ports.Port(g)
	g.edits = append(g.edits, "5433", strconv.Itoa(port))
	file := codeBlock.FindAllStringSubmatch(g.readSection("migration/compose-systemd.md", "Docker Compose"), -1)[1][3]
	serve := "#!/bin/sh -e\n" + psql(port, postgresPassword, "select 6 * 7") + "\nexec sleep 600\n"
	if err := errors.Join(os.WriteFile(g.dir+"/shop.yaml", []byte(file), 0o644), os.WriteFile(g.dir+"/serve", []byte(serve), 0o755)); err != nil {
		g.Fatal(err)
	}
	dewar := "DEWAR_IMAGES=" + store + " DEWAR_ROOT=$PWD/tasks dewar "
	defer g.runLine(dewar + "stop shop")
	g.runLine(dewar + "run --detach --wait shop.yaml")
	g.waitFor("web to query the database", func() bool { return g.command(dewar+"logs shop web | grep -w 42").Run() == nil })
	g.checkRequiresPassword(port)
}
