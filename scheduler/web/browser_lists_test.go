package web

import (
	"testing"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/test/support/browser"
	"github.com/dewarhq/dewar/test/support/needs"
)

func TestBrowserSearchesWhatRowsShow(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	f := newRunningFixture(t, service.Loop{})
	f.create("www/prod/report", `cron_schedule: "0 4 * * *"`)
	f.reportHealth(2, health.Summary{Reason: "app is in a crash loop", CrashLoop: "app", Restarts: 3, Failures: 4,
		LastFailure: health.Failure{Process: "app", Exit: "exited with status 1"}.Handle()})
	tab := browser.New(t).Open(f.url)
	for search, want := range map[string]string{"crash loop": "web", "service": "web", "cron": "report"} {
		tab.Navigate(f.url)
		tab.Type("[name=search]", search)
		tab.Until("document.querySelectorAll('#jobs li').length === 1")
		waitForText(t, tab, "#jobs li a", want)
	}
}

func TestBrowserShowsLostHost(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	f := newRunningFixture(t, service.Loop{})
	tab := browser.New(t).Open(f.url + hostURL("host1"))
	f.report(webKey, 1, fsm.TaskLost)
	f.start(webKey, 1, "host2")
	for _, text := range []string{"host2", "RUNNING", webKey + "/1"} {
		waitForText(t, tab, "#rest tbody", text)
	}
	tab.CheckLayout("scheduler-lost-host")
	tab.Navigate(f.url + "/history?kind=machine")
	waitForText(t, tab, "#events", "on host1")
	tab.Until("document.querySelectorAll('#events li').length === 1")
}

func TestBrowserShowsJobWithoutInstances(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	f := newFixture(t, service.Loop{})
	f.propose(fsm.Event{Upgraded: &fsm.Upgraded{Format: fsm.Format}})
	f.propose(fsm.Event{Scaled: &fsm.Scaled{Job: webKey}})
	tab := browser.New(t).Open(f.url+webJob+"/7", "404")
	waitForText(t, tab, "main", "has no instances")
	tab.Navigate(f.url + webJob)
	waitForText(t, tab, "#job", "has no instances")
}

func TestBrowserListsInstantUpdateInOrder(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	f := newRunningFixture(t, service.Loop{})
	f.propose(fsm.Event{Updated: &fsm.Updated{Job: f.newJob(webKey, "service: true, instances: 3, contact: ann", "secret1")}})
	tab := browser.New(t).Open(f.url + "/history?kind=update")
	waitForText(t, tab, "#events li:first-child", "UPDATED")
	waitForText(t, tab, "#events li:last-child", "UPDATING")
}
