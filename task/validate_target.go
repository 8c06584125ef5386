package task

import (
	"maps"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/internal/text"
)

// tokenChars are the characters that HTTP allows in methods and header names (RFC
// 9110).
const tokenChars = "!#$%&'*+-.^_`|~0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

// reservedHeaders are the headers that Dewar sets itself.
var reservedHeaders = []string{"Connection", "Content-Length", "Transfer-Encoding"}

// http validates an HTTP request.
func (v *validator) http(at Path, h *HTTPCheck) {
	v.target(at, h.Host, h.Port, h.Socket)
	if h.Endpoint == "" {
		v.add(at.With("endpoint"), "an HTTP request requires a path (example: path: /drain)")
	} else {
		v.endpoint(at.With("endpoint"), h.Endpoint)
	}
	if method := maskTemplates(h.Method, "x"); method == "" || strings.Trim(method, tokenChars) != "" {
		v.add(at.With("method"), "invalid method %s (example: GET)", Quote(h.Method))
	}
	if h.Method == "HEAD" && strings.TrimSpace(h.Expect) != "" {
		v.add(at.With("expected_response"), "a HEAD response has no body, so it cannot match %s: set expected_response: \"\"", Quote(h.Expect))
	}
	for _, name := range slices.Sorted(maps.Keys(h.Headers)) {
		at := at.With("headers", name)
		switch {
		case name == "" || strings.Trim(name, tokenChars) != "":
			v.add(at, "invalid header name %s", Quote(name))
		case slices.ContainsFunc(reservedHeaders, func(o string) bool { return strings.EqualFold(o, name) }):
			v.add(at, "header %s is set by Dewar: remove it", name)
		case strings.ContainsAny(h.Headers[name], "\r\n\x00"):
			v.add(at, "the value of header %s must be a single line", name)
		}
	}
	if h.Code != 0 && (h.Code < 200 || h.Code > 599) {
		v.add(at.With("expected_response_code"), "expected_response_code must be between 200 and 599, or 0 for any status below 400, not %d", h.Code)
	}
	v.tls(at.With("tls"), h.TLS)
}

func (v *validator) endpoint(at Path, endpoint string) {
	bound := maskTemplates(endpoint, "x")
	switch {
	case !strings.HasPrefix(bound, "/") && bound != endpoint && strings.HasPrefix(endpoint, "{{"): // the value may begin with /
	case !strings.HasPrefix(bound, "/"):
		v.add(at, "%s %s must start with /", lastStep(at), Quote(text.RedactURL(endpoint)))
		return
	}
	if strings.ContainsFunc(bound, func(r rune) bool { return r <= ' ' || r == 0x7f }) {
		v.add(at, "%s %s contains a space or a control character: percent-encode it (a space is %%20)", lastStep(at), Quote(text.RedactURL(endpoint)))
	}
}

// target validates the address to which a check connects.
func (v *validator) target(at Path, host string, port Port, socket string) {
	switch {
	case socket != "" && port != "":
		v.add(at.With("port"), "socket and port are mutually exclusive")
	case socket != "" && host != "":
		v.add(at.With("host"), "socket and host are mutually exclusive")
	case strings.Contains(socket, "\x00"):
		v.add(at.With("socket"), "socket contains a NUL character")
	case socket == "":
		v.port(at.With("port"), port)
	}
	if strings.ContainsAny(maskTemplates(host, "x"), "/[]@ \t\r\n\x00") {
		v.add(at.With("host"), "invalid host %s: expected a name or an address, such as 127.0.0.1 or ::1", Quote(text.RedactURL(host)))
	}
}

func (v *validator) port(at Path, p Port) {
	text := maskTemplates(string(p), "1")
	switch {
	case text != string(p) && Port(text).isNumber(): // the launch binds it
	case p.isNumber():
		if p.Number(nil) == 0 {
			v.add(at, "port must be between 1 and 65535, not %s", p)
		}
	case !p.isName():
		v.add(at, "invalid port %s: expected a number, or a name that starts with a letter", Quote(string(p)))
	}
}

func (v *validator) tls(at Path, t *TLS) {
	if t == nil {
		return
	}
	if t.CA != "" {
		v.addErr(at.With("ca"), checkPath(t.CA), "ca %s", Quote(t.CA))
	}
	if t.CA != "" && t.SkipVerify {
		v.add(at.With("skip_verify"), "skip_verify and ca are mutually exclusive")
	}
}
