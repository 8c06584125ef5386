package task

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestExpand(t *testing.T) {
	b := Bindings{
		"name": "web", "profile.x": "7", "thermos.ports[http]": "8080", "size[s]": "tiny",
		"url": "localhost:{{thermos.ports[http]}}/{{name}}", "empty": "", "quoted": "{{&name}}",
	}
	for text, want := range map[string]string{
		"":                               "",
		"plain":                          "plain",
		"{{name}}":                       "web",
		"a {{name}}-{{profile.x}} b":     "a web-7 b",
		"--port {{thermos.ports[http]}}": "--port 8080",
		"{{ name }}":                     "web",
		"{{size[s]}}":                    "tiny",
		"{{empty}}":                      "",
		"{{url}}":                        "localhost:8080/web",
		"{{&name}}":                      "{{name}}",
		"{{& any thing }}":               "{{ any thing }}",
		"{{&&name}}":                     "{{&name}}",
		"{{quoted}}":                     "{{name}}",
		"${#x} ${x} {a,{b,c}} { { } }":   "${#x} ${x} {a,{b,c}} { { } }",
		"{{a,b},c}":                      "{{a,b},c}",
		"{{{name}}}":                     "{web}",
		"${{name}}":                      "$web",
		"{{":                             "{{",
		"}} {{ {":                        "}} {{ {",
		"{{name}":                        "{{name}",
	} {
		if got, unbound := b.Expand(text); got != want || unbound != nil {
			t.Errorf("Expand(%q) = %q, %v; want %q", text, got, unbound, want)
		}
	}
}

func TestExpandErrors(t *testing.T) {
	b := Bindings{"profile.x": "7", "a": "{{b}}", "b": "{{a}}"}
	for text, want := range map[string]string{
		"{{profil.x}}":                `{{profil.x}} is not bound; did you mean "profile.x"?`,
		"{{zzz}}":                     `{{zzz}} is not bound; use --bind zzz=VALUE or --bind-file FILE, or write {{&zzz}} for literal text`,
		"{{.Names}}":                  `invalid template {{.Names}}: use {{name}} for a variable, or {{&.Names}} for literal text`,
		"{{print $1}}":                `invalid template {{print $1}}`,
		"{{}}":                        `invalid template {{}}`,
		"{{1x}}":                      `invalid template`,
		"{{a.}}":                      `invalid template`,
		"{{a[]}}":                     `invalid template`,
		"{{a]}}":                      `invalid template`,
		"{{thermos.ports[http]}}":     `{{thermos.ports[http]}} is not bound until the task is launched`,
		"{{thermos.task_id}}":         `is not bound until`,
		"{{mesos.instance}}":          `is not bound until`,
		"{{thermos.port[http]}}":      `unknown variable {{thermos.port[http]}}; did you mean "thermos.ports[http]"?`,
		"{{mesos.hostnam}}":           `did you mean "mesos.hostname"?`,
		"{{thermos.ports[http]}":      `unclosed template {{thermos.…`,
		"{{thermos.task_id":           `unclosed template {{thermos.…`,
		"{{mesos.instance} {{&x}}":    `unclosed template {{mesos.…`,
		"{{a}}":                       `{{a}} refers to itself: a → b → a`,
		"x{{thermos.ports[{{b.c}}]}}": `unclosed template {{thermos.…`,
	} {
		got, unbound := b.Expand(text)
		if len(unbound) == 0 || !strings.Contains(unbound[0].Reason, want) {
			t.Errorf("Expand(%q) = %q, %v; want a refusal: %s", text, got, unbound, want)
		}
	}
	_, unbound := b.Expand("{{x}} {{a}} {{.y}} {{z}}")
	var offsets []int
	for _, u := range unbound {
		offsets = append(offsets, u.Offset)
	}
	if want := []int{0, 6, 12, 19}; !slices.Equal(offsets, want) {
		t.Errorf("offsets of the unbound templates = %v, want %v", offsets, want)
	}
}

func TestEscapedTextExpandsToItself(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.StringOf(rapid.SampledFrom([]rune("{{{}}}&a.[] \n"))).Draw(t, "text")
		if got, unbound := (Bindings{}).Expand(Escape(text)); got != text || unbound != nil {
			t.Errorf("%q escaped is %q, which expands to %q, %v", text, Escape(text), got, unbound)
		}
	})
}

func TestVariables(t *testing.T) {
	for _, name := range []string{"x", "profile.x", "a_b", "a-b", "a[b].c", "a[1.2]"} {
		if err := CheckBinding(name); err != nil {
			t.Error(err)
		}
	}
	for _, name := range []string{"", "1", ".", "a.", "a b", "{{a}}", "a[", "a[]", "a]", "thermos.x", "mesos.instance", "thermos", "mesos", "thermos.ports[x]"} {
		if CheckBinding(name) == nil {
			t.Errorf("CheckBinding accepted %q", name)
		}
	}
	if PortOf(PortVariable("http")) != "http" || PortOf("mesos.instance") != "" {
		t.Error("ports and their variables do not match")
	}
}

// Values that expand exponentially are rejected before they use much time or memory.
func TestExpandIsBounded(t *testing.T) {
	b := Bindings{"x60": "ha"}
	for i := range 60 {
		b[fmt.Sprintf("x%d", i)] = fmt.Sprintf("{{x%d}}{{x%[1]d}}", i+1)
	}
	text, unbound := b.Expand("{{x0}}")
	if len(unbound) != 1 || !strings.Contains(unbound[0].Reason, "too long") || len(text) > 2*maxInsertedSize {
		t.Errorf("%d bytes, %v", len(text), unbound)
	}
}

// Settling and then expanding a text gives the same result as expanding it at once.
func TestExpandPartial(t *testing.T) {
	values := rapid.SampledFrom([]string{"", "v", "{", "}", "{{&early}}", "{{late}}", "a{{late}}b", "{{&late}}", "{b}"})
	piece := rapid.SampledFrom([]string{"{", "}", "a", "&", "{{early}}", "{{late}}", "{{&early}}", "{{&late}}", "{{&&x}}", "{{ late }}"})
	rapid.Check(t, func(t *rapid.T) {
		text := strings.Join(rapid.SliceOf(piece).Draw(t, "text"), "")
		early := Bindings{"early": values.Draw(t, "early")}
		late := Bindings{"late": rapid.SampledFrom([]string{"", "v", "{", "}", "{{&x}}"}).Draw(t, "late")}
		settled, unbound := early.ExpandPartial(text)
		for _, u := range unbound {
			if u.Variable != "late" {
				return // the text is rejected
			}
		}
		got, invalid := late.Expand(settled)
		want, otherInvalid := Bindings{"early": early["early"], "late": late["late"]}.Expand(text)
		if got != want || len(invalid) != len(otherInvalid) {
			t.Errorf("%q partially expands to %q, which expands to %q %v; want %q %v", text, settled, got, invalid, want, otherInvalid)
		}
	})
}
