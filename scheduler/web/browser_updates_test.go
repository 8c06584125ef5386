package web

import (
	"testing"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/test/support/browser"
	"github.com/dewarhq/dewar/test/support/needs"
)

func TestBrowserFollowsCanary(t *testing.T) {
	needs.Time(t)
	f := newRunningFixture(t, service.Loop{})
	f.startCanary()
	tab := browser.New(t).Open(f.url + webJob)
	waitForText(t, tab, "h1", "UPDATE PAUSED")
	tab.CheckFirstScreen("UPDATE PAUSED")
	waitForText(t, tab, ".update", "Promote canaries")

	f.report(webKey, 0, fsm.TaskFailed)
	waitForText(t, tab, ".update", "Promote anyway")
	tab.Until("!document.body.textContent.includes('Promote canaries')")
}

func TestBrowserFollowsRevisions(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	f := newRunningFixture(t, service.Loop{})
	f.startCanary()
	tab := browser.New(t).Open(f.url + webJob + "/versions")
	waitForText(t, tab, "#revision-1 h2", "CURRENT")
	tab.Click("#revision-1 summary")

	f.controlUpdate(fsm.Resume)
	for _, instance := range []int{1, 2} {
		f.report(webKey, instance, fsm.TaskKilled)
		f.start(webKey, instance, "host0")
	}
	waitForText(t, tab, "#revision-2 h2", "CURRENT")
	waitForText(t, tab, "#revision-1", "Revert to revision 1")
	tab.Until("document.querySelector('#revision-1 details').open && !document.querySelector('#revision-2 details').open")
}
