package web

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/browser"
	"github.com/dewarhq/dewar/test/support/needs"
)

// waitForText waits until a part of the page has a text.
func waitForText(t *testing.T, tab *browser.Tab, selector, text string) {
	t.Helper()
	tab.Until(fmt.Sprintf("document.querySelector(%q)?.textContent.includes(%q)", selector, text))
}

// submit confirms the form of a change on a node without tokens.
func submit(tab *browser.Tab) {
	tab.Eval(`document.querySelector("[name=by]").value = "ann"`)
	tab.Click(".question button")
}

// startCanary updates the fixture's job until its canary waits to be promoted.
func (f *fixture) startCanary() {
	f.propose(fsm.Event{Updated: &fsm.Updated{Job: f.newJob(webKey, "service: true, instances: 3, update_config: {canary: 1, watch: 0}", "new")}})
	f.report(webKey, 0, fsm.TaskKilled)
	f.start(webKey, 0, "host0")
}

func (f *fixture) controlUpdate(actions ...fsm.Action) {
	for _, action := range actions {
		f.propose(fsm.Event{UpdateControlled: &fsm.UpdateControlled{Job: webKey, Action: action}})
	}
}

func TestBrowserRejectsOutdatedForms(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	const cronKey = "www/prod/cron"
	drain := func(f *fixture, reason string) {
		f.propose(fsm.Event{Drained: &fsm.Drained{Hosts: []string{"host0"}, Reason: reason, Timeout: task.Duration(time.Hour)}})
	}
	b := browser.New(t)
	for name, c := range map[string]struct {
		form              string
		before, meanwhile func(*fixture)
	}{
		"a paused rollback": {"resume&job=" + webKey, (*fixture).startCanary, func(f *fixture) { f.controlUpdate(fsm.Rollback, fsm.Pause) }},
		"a promotion":       {"abort&job=" + webKey, (*fixture).startCanary, func(f *fixture) { f.controlUpdate(fsm.Resume) }},
		"a stopped instance": {"restart&instance=1&job=" + webKey, func(*fixture) {}, func(f *fixture) {
			f.propose(fsm.Event{Killed: &fsm.Killed{Job: webKey, Instances: []int{1}}})
		}},
		"a new run": {"run&job=" + cronKey, func(f *fixture) { f.create(cronKey, `cron_schedule: "0 4 * * *"`) }, func(f *fixture) {
			f.propose(fsm.Event{CronControlled: &fsm.CronControlled{Job: cronKey, Action: fsm.CronStart}})
		}},
		"another drain": {"activate&host=host0", func(f *fixture) { drain(f, "new disks") }, func(f *fixture) { drain(f, "bad memory") }},
	} {
		t.Log(name)
		f := newRunningFixture(t, service.Loop{})
		c.before(f)
		tab := b.Open(f.url+"/change?do="+c.form, "409")
		c.meanwhile(f)
		submit(tab)
		waitForText(t, tab, "[role=alert]", "has changed since")
		tab.Until("!document.querySelector('.question button')")
		f.do("", "/history?kind=people", nil).expect(200).expectAbsent("<b>ann</b>")
	}
}

func TestBrowserKeepsRejectedSize(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	f := newRunningFixture(t, service.Loop{})
	tab := browser.New(t).Open(f.url+"/change?do=scale&job="+webKey, "409")
	const size = "document.querySelector('[name=size]').value"
	tab.Eval(size + " = 99999999")
	submit(tab)
	waitForText(t, tab, "[role=alert]", "The change failed")
	tab.Until(size + " === '99999999'")
}

// Neither the progress of an update nor the form's own change outdates a form.
func TestFormsStayValid(t *testing.T) {
	f := newRunningFixture(t, service.Loop{})
	f.update("new")
	form := f.do("", killWeb, nil).expect(200, "Update to revision 2", "UPDATING").form("by", "ann")
	f.report(webKey, 0, fsm.TaskKilled)
	f.start(webKey, 0, "host0")
	f.do("", killWeb, form).expect(303)
	f.do("", killWeb, form).expect(303)
	if history := f.do("", "/history?kind=people", nil).text; strings.Count(history, "<b>ann</b>") != 1 {
		t.Errorf("want one change by ann:\n%s", history)
	}
}
