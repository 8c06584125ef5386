package images

import (
	"fmt"
	"hash/crc32"
	"os"
	"os/exec"
	"testing"

	"github.com/dewarhq/dewar/test/support/cache"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/registry"
	"github.com/dewarhq/dewar/test/support/soak"
)

// service is an image of Debian's packages. It listens at $PORT and keeps its state in /data.
type service struct {
	name, packages string
	user, stop     string
	files          string // a script that creates additional files of the image
	entry          string // the entry point, a script
	count          string // a script that increments a counter in the service's state and prints it
}

const get = `busybox wget -qO- http://127.0.0.1:$PORT/`

// Like the official images, postgres and nginx start as root and then switch to another user.
var services = []service{{
	name: "redis", packages: "redis-server", user: "app",
	entry: `exec redis-server --bind 127.0.0.1 --port $PORT --dir /data --save 3600 1`,
	count: `redis-cli -p $PORT incr n`,
}, {
	name: "nginx", packages: "nginx", stop: "SIGQUIT",
	entry: `chown app /data
echo "user app; daemon off; pid /tmp/pid; events {} http { access_log /dev/stdout; client_body_temp_path /tmp/body;
	server { listen 127.0.0.1:$PORT; root /data; dav_methods PUT; } }" > /etc/nginx/nginx.conf
exec nginx -e stderr`,
	count: `n=$(` + get + `n 2>/dev/null || echo 0)
printf 'PUT /n HTTP/1.0\r\nContent-Length: 1\r\n\r\n%d' $((n+1)) | busybox nc 127.0.0.1 $PORT >/dev/null; ` + get + `n`,
}, {
	name: "postgres", packages: "postgresql-15", stop: "SIGINT",
	entry: `if test $(id -u) = 0; then chown app /data; chmod 700 /data; exec chroot --userspec=app:app / "$0"; fi
mktemp; PATH=/usr/lib/postgresql/15/bin:$PATH
test -e /data/PG_VERSION || initdb --no-sync /data
exec postgres -D /data -h 127.0.0.1 -p $PORT -k /tmp`,
	count: `cd /usr/lib/postgresql/15/bin; export PGHOST=127.0.0.1 PGPORT=$PORT PGUSER=app PGDATABASE=postgres
timeout 60 sh -c 'until ./pg_isready -q; do sleep 0.1; done'
./psql -qAt -c 'set client_min_messages = error; create sequence if not exists n' -c "select nextval('n')"`,
}, {
	name: "java", packages: "openjdk-17-jre-headless", user: "app",
	files: `cat > Count.java <<END
import java.nio.file.*;
class Count {
	public static void main(String[] args) throws Exception {
		var server = com.sun.net.httpserver.HttpServer.create(new java.net.InetSocketAddress("127.0.0.1", Integer.parseInt(args[0])), 0);
		server.createContext("/", e -> {
			var file = Files.write(Path.of("/data/n"), new byte[1], StandardOpenOption.CREATE, StandardOpenOption.APPEND);
			e.sendResponseHeaders(200, 0);
			e.getResponseBody().write(("" + Files.size(file)).getBytes());
			e.close();
		});
		server.start();
	}
}
END`,
	entry: `exec /usr/lib/jvm/java-17-*/bin/java /Count.java $PORT`,
	count: get,
}, {
	name: "python", packages: "python3", user: "999:999",
	files: `cat > count.py <<END
import http.server, os, socketserver
class Count(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        with open("/data/n", "a") as f:
            f.write("x")
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b"%d" % os.path.getsize("/data/n"))
socketserver.TCPServer(("127.0.0.1", int(os.environ["PORT"])), Count).serve_forever()
END`,
	entry: `exec python3 /count.py`,
	count: get,
}}

// debianLayer returns a tar file with packages, a shell and their dependencies.
func debianLayer(t *testing.T, packages string) string {
	args := []string{"--quiet", "--variant=extract", "--format=tar", "--include=dash,coreutils,libc-bin,busybox," + packages, "bookworm"}
	program := needs.Program(t, "mmdebstrap")
	dir, err := cache.Dir("dewar-images")
	if err != nil {
		t.Fatal(err)
	}
	name := fmt.Sprintf("%s-%08x.tar", packages, crc32.ChecksumIEEE(fmt.Append(nil, args)))
	tar, err := cache.Once(dir, name, func(path string) error {
		if out, err := exec.Command(program, append(args, path)...).CombinedOutput(); err != nil {
			return fmt.Errorf("mmdebstrap: %w\n%s", err, out)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return tar
}

// Each service runs with its image's entry point, user and stop signal, and a second task finds
// the first one's state in the volume. Only a soak runs all services.
func TestRealImages(t *testing.T) {
	needs.FullCheck(t)
	requireImages(t)
	some := services[:min(len(services), soak.Promised(t, 2, len(services)))]
	modes := []mode{asRoot, asOrdinary, forRole, onOldKernel}[:min(4, soak.Times(t, 2))]
	soak.Record(t, "an image of Debian's packages, pulled and run twice with one volume", len(some)*len(modes), "the second task has the state of the first")
	for _, s := range some {
		t.Run(s.name, func(t *testing.T) {
			r := registry.Start(t)
			own := packLayer(t, `mkdir etc; printf 'root:x:0:0::/:\napp:x:999:999::/:\n' > etc/passwd; printf 'root:x:0:\napp:x:999:\n' > etc/group
printf '#!/bin/sh -e\n%s\n' "$1" > entry; chmod +x entry
`+s.files, s.entry)
			r.PushLayers(s.name, registry.Config{Entrypoint: []string{"/entry"}, User: s.user, StopSignal: s.stop}, debianLayer(t, s.packages), own)
			forEachMode(t, modes, func(_ *testing.T, f *fixture) { f.serveTwice(s, r.Host+"/"+s.name) })
		})
	}
}

func (f *fixture) serveTwice(s service, image string) {
	if f.mode == asRoot && s.user != "" {
		f.must(os.Chown(f.dir+"/volume", 999, 999))
	}
	for _, id := range []string{"1", "2"} {
		f.start(id, f.withVolume(image, "/data")+`processes:
  - name: main
    env: {PORT: "{{thermos.ports[main]}}"}
    stop_timeout: 60s
    checks: [{name: tcp, interval: 1s, timeout: 1s, initial_interval: 5m, tcp: {port: main}}]
  - {name: next, after: [{process: main, when: healthy}], argv: [echo, healthy]}
`)
		f.waitForOutput(id, "next")
		f.checkEqual("the service's count", f.exec(id, s.count), id)
		f.dewar("kill", id)
	}
	f.removeAll(image)
}
