package web

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/dewarhq/dewar/test/support/bubble"
)

func TestGuard(t *testing.T) {
	site := Guard(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	for _, c := range []struct {
		name, method, host, from, mode, dest string
		code                                 int
	}{
		{"typed address", http.MethodGet, "127.0.0.1:1338", "none", "navigate", "document", 200},
		{"non-browser client", http.MethodGet, "localhost:1338", "", "", "", 200},
		{"same-origin fetch", http.MethodGet, "[::1]:1338", "same-origin", "cors", "empty", 200},
		{"cross-site link", http.MethodGet, "localhost", "cross-site", "navigate", "document", 200},
		{"frame in a task's page", http.MethodGet, "localhost:1338", "same-site", "navigate", "iframe", 403},
		{"image in a task's page", http.MethodGet, "localhost:1338", "same-site", "no-cors", "image", 403},
		{"cross-site form", http.MethodPost, "localhost:1338", "cross-site", "navigate", "document", 403},
		{"DNS rebinding", http.MethodGet, "dewar.example:1338", "same-origin", "cors", "empty", 421},
	} {
		r := httptest.NewRequest(c.method, "http://"+c.host+"/", nil)
		for name, value := range map[string]string{"Sec-Fetch-Site": c.from, "Sec-Fetch-Mode": c.mode, "Sec-Fetch-Dest": c.dest} {
			if value != "" {
				r.Header.Set(name, value)
			}
		}
		w := httptest.NewRecorder()
		site.ServeHTTP(w, r)
		if w.Code != c.code || w.Header().Get("Content-Security-Policy") != contentSecurityPolicy {
			t.Errorf("%s: %d, want %d", c.name, w.Code, c.code)
		}
	}
}

func TestSpans(t *testing.T) {
	for line, want := range map[string][]Span{
		"":                          nil,
		"plain <b>":                 {{"", "plain <b>"}},
		"\x1b[1;31mbad\x1b[0m good": {{"c1 bold", "bad"}, {"", " good"}},
		"\x1b[92mfine\x1b[39m, \x1b[38;5;200mpink":                {{"c2", "fine"}, {"", ", "}, {"c5", "pink"}},
		"\x1b[31mtput\x1b(B\x1b[m \x1b7sgr0":                      {{"c1", "tput"}, {"", " "}, {"", "sgr0"}},
		"\x1b[38;5;9;1ma\x1b[38;5;244;22mb\x1b[38;5;208mc":        {{"c1 bold", "a"}, {"", "b"}, {"c3", "c"}},
		"\x1b[38;2;0;200;80ma\x1b[38:2::255:160:0mb\x1b[38;2;1mc": {{"c2", "a"}, {"c3", "b"}, {"", "c"}},
		"\x1b[30;42m PASS \x1b[49m ok":                            {{"inverse c2", " PASS "}, {"c0", " ok"}},
		"\x1b]0;title\x07\x1b[2Jcleared\x1b[":                     {{"", "cleared·["}},
		"a\x00b\u202ec\td":                                        {{"", "a·b·c\td"}},
	} {
		if diff := cmp.Diff(want, Spans(line)); diff != "" {
			t.Errorf("%q:\n%s", line, diff)
		}
	}
}

func TestLogRowsShowDateOfEarlierDays(t *testing.T) {
	bubble.Test(t, func(t *testing.T) { // the fake clock cannot cross midnight
		var rows LogRows
		today, before := time.Now(), time.Now().AddDate(0, 0, -1)
		rows.Add(LogRow{At: before})
		rows.Add(LogRow{At: today})
		for _, want := range []string{before.Format(">Jan 2 15:04:05"), today.Format(">15:04:05")} {
			if !strings.Contains(string(rows.HTML()), want) {
				t.Errorf("%s not found in %s", want, rows.HTML())
			}
		}
	})
}

func TestGraph(t *testing.T) {
	g := NewGraph([]Node{{Name: "c"}, {Name: "a"}, {Name: "b"}, {Name: "alone"}}, [][2]int{{2, 0}, {1, 2}, {1, 0}})
	if c, a, b, alone := g.Nodes[0], g.Nodes[1], g.Nodes[2], g.Nodes[3]; !(a.X < b.X && b.X < c.X) || alone.X != a.X || alone.Y <= a.Y {
		t.Errorf("got %+v, want a left of b, and b left of c", g.Nodes)
	}
	if below := fmt.Sprintf("%d %dL", g.Nodes[2].X, g.Nodes[2].Y+boxHeight+boxGap); !strings.Contains(g.Arrows[2], below) {
		t.Errorf("the arrow from a to c does not pass below b: %s", g.Arrows[2])
	}
	if n := NewGraph([]Node{{Last: true}, {}, {}}, [][2]int{{1, 2}}).Nodes; n[0].X <= n[2].X {
		t.Errorf("the last node is not at the right: %+v", n)
	}
	if cycle := NewGraph([]Node{{}, {}}, [][2]int{{0, 1}, {1, 0}}); len(cycle.Arrows) != 2 {
		t.Errorf("a cycle has %d arrows, want 2", len(cycle.Arrows))
	}
}

func TestGraphOnPhone(t *testing.T) {
	if g := NewGraph([]Node{{Name: "migrate"}, {Name: "web"}}, [][2]int{{0, 1}}); g.Narrow != nil {
		t.Errorf("a graph of %d pixels has a second drawing", g.Width)
	}
	nodes := []Node{{Name: "fetch-config"}, {Name: "migrate"}, {Name: "collect-static"}, {Name: "web"}, {Name: "nginx"}}
	edges := [][2]int{{0, 1}, {0, 2}, {1, 3}, {2, 3}, {3, 4}, {0, 4}}
	g := NewGraph(nodes, edges).Narrow
	if g == nil || g.Width > phoneWidth {
		t.Fatalf("got %+v, want a drawing that fits a phone", g)
	}
	for _, e := range edges {
		if from, to := g.Nodes[e[0]], g.Nodes[e[1]]; from.Y+boxHeight >= to.Y {
			t.Errorf("%s is not above %s", from.Name, to.Name)
		}
	}
	if left, right := g.Nodes[1], g.Nodes[2]; left.X+left.Width >= right.X || right.X+right.Width > g.Width {
		t.Errorf("%+v and %+v overlap or exceed the width %d", left, right, g.Width)
	}
}

func TestTimeline(t *testing.T) {
	at := func(seconds int64) time.Time { return time.Unix(1000+seconds, 0) }
	l := NewTimeline(at(0), at(100), []TimelineRow{{Name: "web", Bars: []Bar{
		{State: "FAILED", From: at(-20), Until: at(-10)},
		{State: "FAILED", From: at(-10), Until: at(10)},
		{State: "KILLED", From: at(50), Until: at(50)},
		{State: "RUNNING", From: at(100), Until: at(200)},
	}}})
	var got [][2]int
	for _, b := range l.Rows[0].Bars {
		got = append(got, [2]int{b.X, b.Width})
	}
	if diff := cmp.Diff([][2]int{{0, 100}, {500, 4}, {996, 4}}, got); diff != "" {
		t.Errorf("mismatch (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff([]string{"FAILED", "KILLED", "RUNNING"}, l.Legend); diff != "" {
		t.Errorf("legend (-want +got):\n%s", diff)
	}
}

func TestChart(t *testing.T) {
	at := func(seconds int64) time.Time { return time.Unix(1000+seconds, 0) }
	points := []Point{{at(-10), 9}, {at(0), 0}, {at(50), 50}, {at(100), 100}}
	chart := func(limit, minTop float64, marks ...Mark) Chart {
		return NewChart("Memory", "100 B", at(0), at(100), points, Axis{limit, minTop, formatBytes}, marks)
	}
	c := chart(0, 0, Mark{At: at(50)}, Mark{At: at(500)})
	if c.Line != "0,60 150,32 300,3" {
		t.Errorf(`Line = %q, want "0,60 150,32 300,3"`, c.Line)
	}
	if want := "0,60 " + c.Line + " 300,60"; c.Area != want {
		t.Errorf("Area = %q, want %q", c.Area, want)
	}
	if c.Limit != 0 {
		t.Errorf("Limit = %v, want 0", c.Limit)
	}
	if c.Top != "100 B" {
		t.Errorf(`Top = %q, want "100 B"`, c.Top)
	}
	if len(c.Marks) != 1 {
		t.Fatalf("Marks = %+v, want one mark", c.Marks)
	}
	if c.Marks[0].X != 150 {
		t.Errorf("Marks[0].X = %v, want 150", c.Marks[0].X)
	}
	if near := chart(200, 1000); near.Limit != 3 || near.Top != "200 B" || near.Line != "0,60 150,46 300,32" {
		t.Errorf("with a limit: %+v", near)
	}
	if far := chart(1e6, 0); far.Limit != 3 || far.Line != "0,60 150,60 300,60" {
		t.Errorf("with a distant limit: %+v", far)
	}
	if above := chart(50, 0); above.Limit != 32 || above.Line != c.Line {
		t.Errorf("with values above the limit: %+v", above)
	}
	if low := chart(0, 200); low.Limit != 0 || low.Top != "200 B" {
		t.Errorf("with a minimum extent: %+v", low)
	}
}

func formatBytes(n float64) string { return fmt.Sprintf("%.0f B", n) }

func TestSparkline(t *testing.T) {
	if one, three := Sparkline([]float32{1}, 0), Sparkline([]float32{0, 4, 2}, 0); one != "" || three != "0,14 24,0 48,7" {
		t.Errorf("got %q, %q; want no line for one value and three points for three", one, three)
	}
	hour := make([]float32, 120)
	hour[61] = 1
	if line := Sparkline(hour, 0); strings.Count(line, ",") != 25 || strings.Count(line, ",0 ") != 1 {
		t.Errorf("an hour with one peak: %q", line)
	}
}

// TestParts renders every component and checks that user input is escaped.
func TestParts(t *testing.T) {
	const bad = `"><script>alert(1)</script>`
	pages, err := ParseTemplates(fstest.MapFS{"all.html": {Data: []byte(`{{define "body"}}{{with .Body}}{{template "table" .Table}}{{template "graph" .Graph}}
		{{template "timeline" .Timeline}}{{template "chart" .Chart}}{{template "facts" .Facts}}{{template "line" .Line}}{{end}}{{end}}`)}})
	if err != nil {
		t.Fatal(err)
	}
	now := time.Unix(1000, 0)
	table := NewTable([][]string{{"NAME", "STATE", "EMPTY", ""}, {bad, bad, "", bad}}, func(first string) string { return "javascript:" + first }).WithoutEmpty()
	if len(table.Head) != 3 || len(table.Rows[0]) != 3 {
		t.Errorf("the table has an empty column: %+v", table)
	}
	w := httptest.NewRecorder()
	pages.Write(w, http.StatusOK, "all.html", Page{Title: bad, Up: []Link{{bad, "javascript:alert(1)"}}, Body: map[string]any{
		"Table":    table,
		"Graph":    NewGraph([]Node{{Name: bad, State: bad, To: "javascript:alert(1)"}}, nil),
		"Timeline": NewTimeline(now, now.Add(1), []TimelineRow{{Name: bad, Bars: []Bar{{State: bad, Title: bad, From: now, Until: now}}}}),
		"Chart":    NewChart(bad, bad, now, now.Add(time.Hour), []Point{{now, 1}}, Axis{Limit: 64, Format: formatBytes}, []Mark{{At: now.Add(1), Title: bad}}),
		"Facts":    [][]string{{bad, bad}},
		"Line":     "\x1b[31m" + bad,
	}})
	text := w.Body.String()
	if !strings.Contains(text, "<span>64 B</span><span>0</span>") || !strings.Contains(text, `<path class="limit"`) {
		t.Errorf("the chart has no y axis from 0 to its limit:\n%s", text)
	}
	if w.Code != http.StatusOK || strings.Contains(text, "<script>alert") || strings.Contains(text, `="javascript:`) || strings.Count(text, "&lt;script&gt;") < 10 {
		t.Errorf("%d:\n%s", w.Code, text)
	}
}
