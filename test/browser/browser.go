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

	"github.com/dewarhq/dewar/test/needs"
)

// patience is how long a page may take to become what a test waits for.
const patience = time.Minute

// Browser is a running Chromium.
type Browser struct {
	t   testing.TB
	ctx context.Context
}

// New starts a browser, which ends with the test.
func New(t testing.TB) *Browser {
	t.Helper()
	allocated, cancel := chromedp.NewExecAllocator(context.Background(), append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath(needs.Program(t, "chromium", "google-chrome")),
		chromedp.NoSandbox, // root has none
		chromedp.UserDataDir(t.TempDir()),
		chromedp.Flag("disable-component-update", true),
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"),
		chromedp.StartTimeout(patience),
	)...)
	ctx, _ := chromedp.NewContext(allocated) // it ends with allocated
	if err := chromedp.Do(ctx); err != nil {
		cancel()
		t.Fatalf("start a browser: %v", err)
	}
	t.Cleanup(func() {
		if err := chromedp.Cancel(ctx); err != nil { // it waits until the browser has ended
			t.Errorf("end the browser: %v", err)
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

// Open opens an address in another tab. What the browser finds wrong with its pages fails the test,
// unless it has one of the expected texts.
func (b *Browser) Open(address string, expected ...string) *Tab {
	b.t.Helper()
	ctx, cancel := chromedp.NewContext(b.ctx)
	messages := chromedp.Console(ctx)
	var wrong []string
	var reading sync.WaitGroup
	reading.Go(func() {
		for m, err := range messages {
			if err != nil {
				return
			}
			if m.Type == "error" || m.Type == chromedp.ConsoleException {
				wrong = append(wrong, m.Text+" "+m.URL)
			}
		}
	})
	b.t.Cleanup(func() {
		cancel()
		reading.Wait()
		for _, text := range wrong {
			if !slices.ContainsFunc(expected, func(e string) bool { return strings.Contains(text, e) }) {
				b.t.Errorf("the browser says: %s", text)
			}
		}
	})
	tab := &Tab{b.t, ctx}
	tab.Go(address)
	return tab
}

// do does something in the tab.
func do[T any](tab *Tab, what string, action chromedp.Action[T]) T {
	tab.t.Helper()
	ctx, cancel := context.WithTimeout(tab.ctx, patience)
	defer cancel()
	result, err := chromedp.Run(ctx, action)
	if err != nil {
		tab.t.Fatalf("%s: %v", what, err)
	}
	return result
}

// call sends the tab a command of Chromium's protocol.
func call[P, R any](tab *Tab, command cdp.Command[P, R], params P) {
	tab.t.Helper()
	if _, err := chromedp.Call(tab.ctx, command, params); err != nil {
		tab.t.Fatalf("%s: %v", command.Method, err)
	}
}

// Go loads another page.
func (tab *Tab) Go(address string) {
	tab.t.Helper()
	do(tab, "open "+address, chromedp.Navigate(address))
}

// Click clicks on the first element that a CSS selector finds, as soon as there is one. It does so in
// one step, because a page may replace its parts at any time.
func (tab *Tab) Click(selector string) {
	tab.t.Helper()
	tab.Until(fmt.Sprintf("(found => found && (found.click(), true))(document.querySelector(%q))", selector))
}

// Hold presses the mouse button on an element, and returns the function that releases it.
func (tab *Tab) Hold(selector string) (release func()) {
	tab.t.Helper()
	at := do(tab, "find "+selector, chromedp.Evaluate[[2]float64](fmt.Sprintf(
		"(r => [r.x + r.width/2, r.y + r.height/2])(document.querySelector(%q).getBoundingClientRect())", selector)))
	mouse := func(event string) {
		call(tab, input.DispatchMouseEvent, input.DispatchMouseEventParams{Type: input.DispatchMouseEventType(event), X: at[0], Y: at[1], Button: "left", ClickCount: 1})
	}
	mouse("mousePressed")
	return func() { mouse("mouseReleased") }
}

// Before runs a script in each page that is loaded from now on, before the page's own.
func (tab *Tab) Before(script string) {
	tab.t.Helper()
	call(tab, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: script})
}

// WithoutScripts turns off the scripts of pages that are loaded from now on. Those of tests still run.
func (tab *Tab) WithoutScripts() {
	tab.t.Helper()
	call(tab, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: true})
}

// Type types text into an element.
func (tab *Tab) Type(selector, text string) {
	tab.t.Helper()
	do(tab, "type into "+selector, chromedp.SendKeys(chromedp.CSS(selector), text))
}

// Press presses keys, wherever the focus is.
func (tab *Tab) Press(keys string) {
	tab.t.Helper()
	do(tab, "press a key", chromedp.KeyEvent(keys))
}

// Eval returns the value of a JavaScript expression as text.
func (tab *Tab) Eval(expression string) string {
	tab.t.Helper()
	return do(tab, expression, chromedp.Evaluate[string]("String("+expression+")"))
}

// Until waits until a JavaScript expression is true. While a page is being replaced by another, it is
// not.
func (tab *Tab) Until(expression string) {
	tab.t.Helper()
	for deadline := time.Now().Add(patience); ; time.Sleep(50 * time.Millisecond) {
		if is, err := chromedp.Run(tab.ctx, chromedp.Evaluate[bool]("!!("+expression+")")); err == nil && is {
			return
		} else if time.Now().After(deadline) {
			tab.t.Fatalf("it never came that %s (%v):\n%s", expression, err, tab.Eval("document.body.innerText"))
		}
	}
}

// narrow and wide are the widths of a phone and of a screen, in pixels.
const narrow, wide = 360, 1400

// emulate sets the width of the window, and the scheme of colours: light or dark.
func (tab *Tab) emulate(width int64, scheme string) {
	tab.t.Helper()
	do(tab, "resize the window", chromedp.EmulateViewport(width, 900))
	tab.Until(fmt.Sprintf("innerWidth === %d", width))
	call(tab, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}})
}

// Look checks how the page looks: light and dark, as on a phone and on a wide screen. Nothing may be
// wider than the window.
func (tab *Tab) Look(name string) {
	tab.t.Helper()
	dir := os.Getenv("DEWAR_SHOTS")
	for _, width := range []int64{narrow, wide} {
		for _, scheme := range []string{"light", "dark"} {
			tab.emulate(width, scheme)
			if is := do(tab, "measure "+name, chromedp.Evaluate[int64]("document.documentElement.scrollWidth")); is > width {
				tab.t.Errorf("%s is %d pixels wide in a window of %d", name, is, width)
			}
			if dir == "" {
				continue
			}
			picture := do(tab, "take a picture of "+name, chromedp.FullScreenshot(100))
			if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("%s-%d-%s.png", name, width, scheme)), picture, 0o644); err != nil {
				tab.t.Error(err)
			}
		}
	}
}

// Accessible checks the page with axe-core, which finds what keeps people with a disability from
// using it. Only serious findings fail the test: in the narrow light page, or in the wide dark one.
func (tab *Tab) Accessible() {
	tab.t.Helper()
	script, err := os.ReadFile(filepath.Join(Tools(tab.t), "node_modules/axe-core/axe.min.js"))
	if err != nil {
		tab.t.Fatal(err)
	}
	do(tab, "load axe-core", chromedp.Evaluate[chromedp.Void](string(script)+";0"))
	run := chromedp.Evaluate[[]string](`axe.run({resultTypes: ["violations"]}).then(result => result.violations
		.filter(v => v.impact === "serious" || v.impact === "critical")
		.map(v => v.id + ": " + v.help + "\n" + v.nodes.map(n => n.html + " " + n.failureSummary).join("\n")))`, chromedp.EvalAwaitPromise)
	tab.emulate(narrow, "light")
	found := do(tab, "run axe-core", run)
	tab.emulate(wide, "dark")
	found = append(found, do(tab, "run axe-core", run)...)
	slices.Sort(found)
	if len(found) > 0 {
		tab.t.Errorf("%s:\n%s", tab.Eval("location.pathname"), strings.Join(found, "\n"))
	}
}
