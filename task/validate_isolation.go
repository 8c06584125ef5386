package task

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"unicode/utf8"
)

func (v *validator) isolation(i *Isolation) {
	v.publish()
	if i == nil {
		return
	}
	at := Path{"isolation"}
	validateChoice(v, at.With("pid"), i.PID, Scopes)
	validateChoice(v, at.With("tmp"), i.Tmp, Scopes)
	validateChoice(v, at.With("shm"), i.Shm, Scopes)
	validateChoice(v, at.With("ipc"), i.IPC, Scopes)
	validateChoice(v, at.With("uts"), i.UTS, Scopes)
	if i.Users != "" {
		validateChoice(v, at.With("users"), i.Users, Scopes)
	}
	validateChoice(v, at.With("network"), i.Network, Networks)
	validateChoice(v, at.With("seccomp"), i.Seccomp, Seccomps)
	v.hostname(at.With("hostname"), i)
	v.rootfs(at.With("rootfs"), i.RootFS)
	v.capabilities(at.With("capabilities"), i.Capabilities)
	v.mounts(at, i)
}

func (v *validator) hostname(at Path, i *Isolation) {
	const maxLen = 64 // uname(2)
	name := maskTemplates(i.Hostname, "x")
	validChars := strings.Trim(name, wordChars+".") == "" && !strings.Contains(name, "_")
	switch {
	case name == "":
	case i.UTS == Host:
		v.add(at, "hostname %s requires uts: private", Quote(i.Hostname))
	case len(name) > maxLen:
		v.add(at, "hostname is too long: %d bytes (limit %d)", len(name), maxLen)
	case !validChars || strings.Trim(name, ".-") != name:
		v.add(at, "invalid hostname %s: use letters, digits, dot and dash, and start and end with a letter or a digit", Quote(i.Hostname))
	}
}

func (v *validator) rootfs(at Path, root string) {
	compressedExts := []string{".tar.gz", ".tgz", ".tar.xz", ".tar.zst", ".tar.bz2", ".zip"}
	switch err := checkPath(root); {
	case root == "":
	case root == "/":
		v.add(at, "rootfs must not be /: omit rootfs to use the host's file system")
	case err != nil:
		v.addErr(at, err, "rootfs %s", Quote(root))
	case slices.ContainsFunc(compressedExts, func(end string) bool { return strings.HasSuffix(root, end) }):
		v.add(at, "rootfs %s is compressed: use a directory or an uncompressed .tar", Quote(root))
	}
}

func (v *validator) capabilities(at Path, names []string) {
	seen := map[string]bool{}
	for i, name := range names {
		if v.full() {
			return
		}
		duplicate := seen[name]
		seen[name] = true
		bare, hint := "CAP_"+strings.TrimPrefix(strings.ToUpper(name), "CAP_"), ""
		switch {
		case duplicate:
			v.add(at.With(i), "duplicate capability %s", name)
			continue
		case slices.Contains(Capabilities, name):
			continue
		case slices.Contains(Capabilities, bare):
			hint = "; did you mean " + Quote(bare) + "?"
		default:
			hint = didYouMean(bare, Capabilities)
		}
		v.add(at.With(i), "unknown capability %s%s", Quote(name), hint)
	}
}

// maskTemplates replaces every template in text with placeholder, so that the rest can be
// validated before a launch binds the templates.
func maskTemplates(text, placeholder string) string {
	return maskTemplatesFunc(text, placeholder, func(string) bool { return true })
}

// maskPathVariables is maskTemplates for a path. It keeps braces that do not enclose a variable,
// because they stay in the path, and so do any slashes and dots between them.
func maskPathVariables(text string) string {
	return maskTemplatesFunc(text, "x", func(inside string) bool { return isVariable(strings.Trim(inside, " ")) })
}

// maskTemplatesFunc replaces the templates for which shouldMask, given the text between the
// braces, returns true.
func maskTemplatesFunc(text, placeholder string, shouldMask func(inside string) bool) string {
	var out strings.Builder
	done := 0
	for start, end := nextTemplate(text, 0); start >= 0; start, end = nextTemplate(text, end) {
		if shouldMask(text[start+2 : end-2]) {
			out.WriteString(text[done:start] + placeholder)
			done = end
		}
	}
	return out.String() + text[done:]
}

const maxPathSize = 4095 // PATH_MAX less its final NUL

// checkPath returns an error unless text is an absolute, clean path.
func checkPath(text string) error {
	name := maskPathVariables(text)
	switch {
	case name == "":
		return fmt.Errorf("is empty")
	case !strings.HasPrefix(name, "/"):
		return fmt.Errorf("must be an absolute path")
	}
	return checkCleanPath(text)
}

// checkCleanPath is checkPath for a path that may be relative.
func checkCleanPath(text string) error {
	name := maskPathVariables(text)
	switch {
	case strings.Contains(name, "\x00"):
		return fmt.Errorf("contains a NUL character")
	case !utf8.ValidString(name):
		return fmt.Errorf("is not valid UTF-8")
	case path.Clean(name) != name:
		return fmt.Errorf("is not a clean path: use %s", path.Clean(text))
	case len(name) > maxPathSize:
		return fmt.Errorf("is too long: %d bytes (limit %d)", len(name), maxPathSize)
	}
	return nil
}
