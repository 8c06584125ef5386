package images

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/registry"
)

// The guide's examples that require a registry serve requests. Like the official images, these start
// as root, switch to another user, and listen on the default port.
func TestContainersGuide(t *testing.T) {
	needs.FullCheck(t)
	requireImages(t)
	page, err := os.ReadFile("../../docs/guides/containers.md")
	examples := regexp.MustCompile("(?s)# Requires a registry[^`]*").FindAllString(string(page), -1)
	if err != nil || len(examples) == 0 {
		t.Fatalf("found no examples: %v", err)
	}
	own := packLayer(t, `mkdir -p etc usr/share/nginx/html; echo app:x:999:999::/: >etc/passwd; echo app:x:999: >etc/group
echo PONG >usr/share/nginx/html/index.html
echo 'user app; daemon off; events {} http { server { listen 80; root /usr/share/nginx/html; } }' >nginx.conf`)
	r := registry.Start(t)
	r.PushLayers("redis:7", registry.Config{Cmd: []string{"chroot", "--userspec=app:app", "/", "redis-server", "--save", ""}}, debianLayer(t, "redis-server"), own)
	r.PushLayers("nginx:1.27", registry.Config{Cmd: []string{"nginx", "-c", "/nginx.conf"}}, debianLayer(t, "nginx"), own)
	forEachNetHost(t, []mode{forRole}, func(h *netHost) {
		outside := fixture{mode: h.mode, t: h.t, dir: h.dir} // can reach the registry
		outside.dewar("image", "pull", r.Host+"/redis:7")
		outside.dewar("image", "pull", r.Host+"/nginx:1.27")
		h.write("volume/index.html", "PONG")
		localize := strings.NewReplacer("image: ", "image: "+r.Host+"/", "/srv/www", h.dir+"/volume", "/srv/uploads", h.dir+"/volume")
		for i, example := range examples {
			id, port := fmt.Sprint("t", i), fmt.Sprint(8080+i)
			h.start(id, localize.Replace(example), "--wait", "--port", "http="+port)
			client := "curl -s 127.0.0.1:" + port
			if strings.Contains(example, "redis") {
				client = "redis-cli ping"
			}
			h.waitUntil("a response to "+client, func() bool {
				return h.run("nsenter", "--net=/run/netns/"+h.namespace, "sh", "-c", client+" || true") == "PONG"
			})
		}
	})
}

// As the guide advises, root can pass a secret file on to the user that it switches to.
func TestSecretFileAfterDroppingRoot(t *testing.T) {
	image := pushSmallImage(t, "")
	f := newFixture(t, forRole)
	f.must(os.Mkdir(f.dir+"/nobody", 0o700))
	f.write("nobody/key", "sesame")
	f.prefix = []string{"env", "DEWAR_SECRETS=" + f.dir}
	f.start("a", "image: "+image+`
processes: [{name: main, secret_files: {KEY: key}, cmdline: 'chown web $KEY && exec su web -c "cat $KEY"'}]`)
	f.dewar("wait", "a")
	f.checkEqual("the secret", f.waitForOutput("a", "main"), "sesame")
}
