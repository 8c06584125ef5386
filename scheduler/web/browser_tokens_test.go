package web

import (
	"os"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/test/support/browser"
	"github.com/dewarhq/dewar/test/support/needs"
)

func TestBrowserPromptsAfterRevocation(t *testing.T) {
	needs.Time(t)
	_, other := client.NewToken("other", "admin")
	b := browser.New(t)
	for _, guests := range []string{"", "everybody read none\n"} {
		f := newRunningFixture(t, service.Loop{}, "deploy")
		signIn := strings.Replace(f.url, "//", "//any:"+f.tokens["deploy"]+"@", 1) + buildURL("/signin", "to", webJob)
		tab := b.Open(signIn, "401")
		tab.Until("!document.URL.includes('@') && document.querySelector('#job .action')")
		f.must(os.WriteFile(f.tokenFile, []byte(other+"\n"+guests), 0o600))
		waitForText(t, tab, "[role=alert] a", "Sign in")
	}
}
