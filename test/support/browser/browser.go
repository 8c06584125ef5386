package browser

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// waitTimeout limits each action and each wait for a page.
const waitTimeout = time.Minute

// Browser is a running Chromium.
type Browser struct {
	t   testing.TB
	ctx context.Context
}

// New starts a browser, which exits when the test finishes.
func New(t testing.TB) *Browser {
	t.Helper()
	// The profile is not in t.TempDir, because Chromium's children may write to it after the
	// browser has exited. chromedp stops them before it removes a profile of its own.
	allocated, cancel := chromedp.NewExecAllocator(context.Background(), append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath(needs.Program(t, "chromium", "google-chrome")),
		chromedp.NoSandbox, // the sandbox does not work as root
		chromedp.Flag("disable-component-update", true),
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"),
		chromedp.StartTimeout(waitTimeout),
	)...)
	ctx, _ := chromedp.NewContext(allocated) // canceled with allocated
	if err := chromedp.Do(ctx); err != nil {
		cancel()
		t.Fatalf("start a browser: %v", err)
	}
	t.Cleanup(func() {
		if err := chromedp.Cancel(ctx); err != nil { // waits until the browser has exited
			t.Errorf("stop the browser: %v", err)
		}
		cancel()
	})
	return &Browser{t, ctx}
}

// Tab is a tab of a Browser.
type Tab struct {
	t   testing.TB
	ctx context.Context
}

// Open opens an address in a new tab. A console error fails the test unless it contains one of
// the expected strings.
func (b *Browser) Open(address string, expected ...string) *Tab {
	b.t.Helper()
	ctx, cancel := chromedp.NewContext(b.ctx)
	messages := chromedp.Console(ctx)
	var consoleErrors []string
	var reading sync.WaitGroup
	reading.Go(func() {
		for m, err := range messages {
			if err != nil {
				return
			}
			if m.Type == "error" || m.Type == chromedp.ConsoleException {
				consoleErrors = append(consoleErrors, m.Text+" "+m.URL)
			}
		}
	})
	b.t.Cleanup(func() {
		cancel()
		reading.Wait()
		for _, text := range consoleErrors {
			if !slices.ContainsFunc(expected, func(e string) bool { return strings.Contains(text, e) }) {
				b.t.Errorf("console error: %s", text)
			}
		}
	})
	tab := &Tab{b.t, ctx}
	tab.Navigate(address)
	return tab
}

// runAction runs an action in the tab and fails the test on an error.
func runAction[T any](tab *Tab, what string, action chromedp.Action[T]) T {
	tab.t.Helper()
	ctx, cancel := context.WithTimeout(tab.ctx, waitTimeout)
	defer cancel()
	result, err := chromedp.Run(ctx, action)
	if err != nil {
		tab.t.Fatalf("%s: %v", what, err)
	}
	return result
}

// call sends a DevTools protocol command to the tab.
func call[P, R any](tab *Tab, command cdp.Command[P, R], params P) {
	tab.t.Helper()
	if _, err := chromedp.Call(tab.ctx, command, params); err != nil {
		tab.t.Fatalf("%s: %v", command.Method, err)
	}
}

// Navigate loads another page.
func (tab *Tab) Navigate(address string) {
	tab.t.Helper()
	runAction(tab, "open "+address, chromedp.Navigate(address))
}

// Click waits for an element that matches a CSS selector and clicks it. It finds and clicks in
// one step, because a page may replace its elements at any time.
func (tab *Tab) Click(selector string) {
	tab.t.Helper()
	tab.Until(fmt.Sprintf("(found => found && (found.click(), true))(document.querySelector(%q))", selector))
}

// Hold presses the mouse button on an element, and returns the function that releases it.
func (tab *Tab) Hold(selector string) (release func()) {
	tab.t.Helper()
	center := runAction(tab, "find "+selector, chromedp.Evaluate[[2]float64](fmt.Sprintf(
		"(r => [r.x + r.width/2, r.y + r.height/2])(document.querySelector(%q).getBoundingClientRect())", selector)))
	mouse := func(event string) {
		call(tab, input.DispatchMouseEvent, input.DispatchMouseEventParams{Type: input.DispatchMouseEventType(event), X: center[0], Y: center[1], Button: "left", ClickCount: 1})
	}
	mouse("mousePressed")
	return func() { mouse("mouseReleased") }
}

// InjectScript runs a script in each page that is loaded from now on, before the page's own
// scripts.
func (tab *Tab) InjectScript(script string) {
	tab.t.Helper()
	call(tab, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: script})
}

// DisableScripts disables the scripts of pages that are loaded from now on. Eval and Until
// still work.
func (tab *Tab) DisableScripts() {
	tab.t.Helper()
	call(tab, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: true})
}

// Type types text into an element.
func (tab *Tab) Type(selector, text string) {
	tab.t.Helper()
	runAction(tab, "type into "+selector, chromedp.SendKeys(chromedp.CSS(selector), text))
}

// Press sends keys to the focused element.
func (tab *Tab) Press(keys string) {
	tab.t.Helper()
	runAction(tab, "press a key", chromedp.KeyEvent(keys))
}

// Eval returns the value of a JavaScript expression as text.
func (tab *Tab) Eval(expression string) string {
	tab.t.Helper()
	return runAction(tab, expression, chromedp.Evaluate[string]("String("+expression+")"))
}

// Until waits until a JavaScript expression is true. It counts as false during navigation,
// and until the page has loaded its styles and scripts.
func (tab *Tab) Until(expression string) {
	tab.t.Helper()
	var err error
	done := wait.Poll(waitTimeout, func() (ok bool) {
		ok, err = chromedp.Run(tab.ctx, chromedp.Evaluate[bool]("document.readyState === 'complete' && !!("+expression+")"))
		return err == nil && ok
	})
	if !done {
		tab.t.Fatalf("timed out waiting for %s (%v):\n%s", expression, err, tab.Eval("document.body.innerText"))
	}
}

// The widths of a phone and of a desktop screen, in pixels.
const narrow, wide = 360, 1400

// emulate sets the window's width and the color scheme, light or dark.
func (tab *Tab) emulate(width int64, scheme string) {
	tab.t.Helper()
	runAction(tab, "resize the window", chromedp.EmulateViewport(width, 900))
	tab.Until(fmt.Sprintf("innerWidth === %d", width))
	call(tab, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}})
}

// CheckLayout checks that the page fits the window in both color schemes, on a phone and on a
// desktop screen.
func (tab *Tab) CheckLayout(name string) {
	tab.t.Helper()
	dir := os.Getenv("DEWAR_SHOTS")
	for _, width := range []int64{narrow, wide} {
		for _, scheme := range []string{"light", "dark"} {
			tab.emulate(width, scheme)
			if got := runAction(tab, "measure "+name, chromedp.Evaluate[int64]("document.documentElement.scrollWidth")); got > width {
				tab.t.Errorf("%s is %d pixels wide in a window of %d", name, got, width)
			}
			if dir == "" {
				continue
			}
			picture := runAction(tab, "take a picture of "+name, chromedp.FullScreenshot(100))
			if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("%s-%d-%s.png", name, width, scheme)), picture, 0o644); err != nil {
				tab.t.Error(err)
			}
		}
	}
}

// CheckAccessibility runs axe-core on the narrow light page and on the wide dark one. Only
// serious and critical findings fail the test.
func (tab *Tab) CheckAccessibility() {
	tab.t.Helper()
	script, err := os.ReadFile(filepath.Join(Tools(tab.t), "node_modules/axe-core/axe.min.js"))
	if err != nil {
		tab.t.Fatal(err)
	}
	runAction(tab, "load axe-core", chromedp.Evaluate[chromedp.Void](string(script)+";0"))
	run := chromedp.Evaluate[[]string](`axe.run({resultTypes: ["violations"]}).then(result => result.violations
		.filter(v => v.impact === "serious" || v.impact === "critical")
		.map(v => v.id + ": " + v.help + "\n" + v.nodes.map(n => n.html + " " + n.failureSummary).join("\n")))`, chromedp.EvalAwaitPromise)
	tab.emulate(narrow, "light")
	found := runAction(tab, "run axe-core", run)
	tab.emulate(wide, "dark")
	found = append(found, runAction(tab, "run axe-core", run)...)
	slices.Sort(found)
	if len(found) > 0 {
		tab.t.Errorf("%s:\n%s", tab.Eval("location.pathname"), strings.Join(found, "\n"))
	}
}
