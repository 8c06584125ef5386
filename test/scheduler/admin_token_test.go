package scheduler

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// openRoutes are the routes that require no token.
var openRoutes = []string{"GET /health", "GET /leader", "GET /leaderhealth", "GET /v1/openapi.json"}

// newDefaultFixture returns a cluster whose scheduler has the packaged settings, and is not started.
func newDefaultFixture(t *testing.T) *fixture {
	t.Helper()
	f := newCluster(t, 1, true)
	settings, err := os.ReadFile("../../packaging/files/scheduler/usr/share/dewar/scheduler.yaml")
	f.must(err)
	path := filepath.Join(t.TempDir(), "scheduler.yaml")
	f.must(os.WriteFile(path, settings, 0o644))
	f.node = f.newNode()
	f.requireToken()
	f.options = append(f.options, "--config", path)
	return f
}

// requireToken takes back the --insecure of newNode.
func (n *node) requireToken() {
	n.options = slices.DeleteFunc(n.options, func(option string) bool { return option == "--insecure" })
}

// adminTokenIn returns the token that a node has created in its directory, or "".
func adminTokenIn(dir string) string {
	text, _ := os.ReadFile(filepath.Join(dir, "admin-token"))
	return strings.TrimSpace(string(text))
}

func (f *fixture) waitForLeader() {
	f.Helper()
	f.waitFor("a leader", func() bool { return f.leader(nil) != nil })
}

// sendWithToken makes one request as a browser or a program would, and follows no redirect. It returns the
// status, and the body of a 401 response.
func (f *fixture) sendWithToken(method, url, body, token string) (status int, rejection string) {
	f.Helper()
	req, err := http.NewRequestWithContext(f.Context(), method, url, strings.NewReader(body))
	f.must(err)
	req.Header.Set("Accept", "text/html")
	req.Header.Set("Content-Type", "application/json")
	isAPI := strings.HasPrefix(req.URL.Path, "/v1/") || req.URL.Path == "/metrics"
	if token != "" && isAPI {
		req.Header.Set("Authorization", "Bearer "+token)
	} else if token != "" {
		req.SetBasicAuth("me", token)
	}
	resp, err := http.DefaultTransport.RoundTrip(req)
	f.must(err)
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusUnauthorized {
		return resp.StatusCode, ""
	}
	text, err := io.ReadAll(resp.Body)
	f.must(err)
	return resp.StatusCode, string(text)
}

// With the packaged settings, all but the open routes and Thrift methods require the admin token.
func TestEveryRouteRequiresToken(t *testing.T) {
	needs.AnyUser(t)
	t.Parallel()
	f := newDefaultFixture(t)
	f.startNode(f.node)
	f.waitForLeader()

	check := func(route, body string) {
		method, pattern, _ := strings.Cut(route, " ")
		url := f.url + regexp.MustCompile(`\{\w+\}`).ReplaceAllString(strings.TrimSuffix(pattern, "{$}"), "0")
		for _, token := range []string{"", "dewar-WRONG"} {
			status, rejection := f.sendWithToken(method, url, body, token)
			switch {
			case slices.Contains(openRoutes, route):
				if status != http.StatusOK {
					t.Errorf("%s with the token %q: status %d, want 200", route, token, status)
				}
			case status != http.StatusUnauthorized || !strings.Contains(rejection, "run dewar with sudo"):
				t.Errorf("%s %s with the token %q: status %d, want 401 with the remedy\n%s", route, body, token, status, rejection)
			}
		}
		if status, _ := f.sendWithToken(method, url, body, adminTokenIn(f.dir())); status == http.StatusUnauthorized || status == http.StatusForbidden {
			t.Errorf("%s %s with the admin token: status %d", route, body, status)
		}
	}
	routes := slices.Concat(f.apiRoutes(), tableKeys(t, "thrift/routes.go", "routes"), tableKeys(t, "web/site.go", "pageRoutes"))
	for _, route := range routes {
		if route == "/" { // the page for unknown paths
			route = "GET /unknown"
		}
		check(route, "")
	}
	methods := tableKeys(t, "thrift/methods.go", "methods")
	for _, method := range methods {
		check("POST /api", fmt.Sprintf(`[1,%q,1,0,{}]`, method))
	}
	t.Logf("checked %d routes and %d Thrift methods", len(routes), len(methods))
}

// apiRoutes returns the routes in the scheduler's OpenAPI document, as METHOD PATH.
func (f *fixture) apiRoutes() []string {
	f.Helper()
	var document struct {
		Paths map[string]map[string]json.RawMessage
	}
	f.mustDo(http.MethodGet, "/v1/openapi.json", nil, &document)
	var routes []string
	for path, operations := range document.Paths {
		for method := range operations {
			routes = append(routes, strings.ToUpper(method)+" "+path)
		}
	}
	if len(routes) == 0 {
		f.Fatal("the OpenAPI document has no routes")
	}
	return routes
}

// tableKeys returns the keys of the map literal in a top-level declaration of a file below scheduler, so
// that a new route cannot be left out.
func tableKeys(t *testing.T, path, name string) []string {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), "../../scheduler/"+path, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	values := map[string]ast.Node{} // of functions, constants and variables
	for n := range ast.Preorder(file) {
		if function, ok := n.(*ast.FuncDecl); ok {
			values[function.Name.Name] = function.Body
		}
		if spec, ok := n.(*ast.ValueSpec); ok && len(spec.Values) > 0 {
			values[spec.Names[0].Name] = spec.Values[0]
		}
	}
	if values[name] == nil {
		t.Fatalf("%s does not declare %s", path, name)
	}
	var keys []string
	ast.Inspect(values[name], func(n ast.Node) bool {
		entry, isEntry := n.(*ast.KeyValueExpr)
		if isEntry {
			keys = append(keys, constantString(entry.Key, values))
		}
		return !isEntry
	})
	if len(keys) == 0 {
		t.Fatalf("%s in %s has no keys", name, path)
	}
	return keys
}

// constantString evaluates a sum of string literals and constants.
func constantString(n ast.Node, constants map[string]ast.Node) string {
	switch e := n.(type) {
	case *ast.BinaryExpr:
		return constantString(e.X, constants) + constantString(e.Y, constants)
	case *ast.Ident:
		return constantString(constants[e.Name], constants)
	}
	return strings.Trim(n.(*ast.BasicLit).Value, `"`)
}

// Root uses a default scheduler without any setting. Another account cannot read a job's password.
func TestOnlyRootFindsAdminToken(t *testing.T) {
	needs.Root(t)
	needs.Program(t, "unshare")
	needs.Program(t, "setpriv")
	t.Parallel()
	f := newDefaultFixture(t)
	f.must(os.Chmod(f.dir(), 0o755)) // the file's own mode must protect it
	f.startNode(f.node)
	f.waitForLeader()
	f.Token = adminTokenIn(f.dir())

	// In its mount namespace, the command sees the node's directory at the packaged path.
	c := f.newCLIUser()
	c.program = "unshare"
	dewarAs := func(uid string, status int, args ...string) string {
		const script = `mount -t tmpfs -o mode=755 none /var/lib && mkdir -m 755 /var/lib/dewar /var/lib/dewar/scheduler &&
			mount --bind "$1" /var/lib/dewar/scheduler && touch /var/lib/cli && mount --bind "$2" /var/lib/cli &&
			shift 2 && exec setpriv --reuid "$0" --regid "$0" --clear-groups /var/lib/cli "$@"`
		return c.dewar(status, append([]string{"--mount", "sh", "-c", script, uid, f.dir(), programs.Path(t, "dewar")}, args...)...)
	}
	const task = `resources: {cpu: 0.1, ram: 64MB, disk: 64MB}, processes: [{name: p, env: {PASSWORD: correct-horse}, cmdline: serve}]`
	dewarAs("0", 0, "job", "create", f.writeServiceFile("web", "instances: 1", task))
	f.node.stop()
	f.node.start()
	f.waitForLeader()
	c.checkContains(dewarAs("0", 0, "cluster", "backup"), "correct-horse")
	c.checkContains(dewarAs("0", 0, "job", "revisions", "--json", "*/*/web"), `"root"`)
	c.checkContains(dewarAs("0", 0, "open", "--cluster", "--print"), f.Token)
	c.checkContains(dewarAs("65534", 100, "cluster", "backup"), "requires a valid token", "run dewar with sudo", `set "tokens"`)
}

// A node that cannot save its token, as on a full disk, starts and stays closed.
func TestUnsavedAdminToken(t *testing.T) {
	needs.AnyUser(t)
	t.Parallel()
	f := newDefaultFixture(t)
	f.must(os.Mkdir(filepath.Join(f.dir(), "admin-token"), 0o700))
	f.startNode(f.node)
	f.waitForLeader()
	if status, _ := f.sendWithToken(http.MethodGet, f.url+"/v1/jobs", "", ""); status != http.StatusUnauthorized {
		t.Errorf("a request without a token has status %d, want 401", status)
	}
}
