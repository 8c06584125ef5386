package task

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/internal/text"
)

func (v *validator) attributes(path Path, a *Attributes) {
	for _, name := range slices.Sorted(maps.Keys(a.Rlimits)) {
		v.rlimit(path.With("rlimits", name), name, a.Rlimits[name])
	}
	v.inRange(path.With("nice"), a.Nice, -20, 19)
	v.inRange(path.With("oom_score_adj"), a.OOMScoreAdj, -1000, 1000)
	if a.Umask != nil && *a.Umask > 0o777 {
		v.add(path.With("umask"), "umask must be between 000 and 777, not %s", *a.Umask)
	}
	v.addErr(path.With("cwd"), checkArgument(a.Cwd), "cwd")
	i, image := v.Isolation, cmp.Or(a.Image, v.Image)
	if a.Cwd != "" && (image != "" || i != nil && i.RootFS != "") {
		v.addErr(path.With("cwd"), checkCwd(a.Cwd), "with an image or a rootfs, cwd %s", Quote(a.Cwd))
	} else if size := len(maskPathVariables(a.Cwd)); size > maxPathSize {
		v.add(path.With("cwd"), "cwd is too long: %d bytes (limit %d)", size, maxPathSize)
	}
	switch {
	case a.Image == "":
	case i != nil && i.RootFS != "":
		v.add(path.With("image"), "image and isolation.rootfs are mutually exclusive")
	case strings.HasPrefix(a.Image, "/"):
		v.addErr(path.With("image"), checkPath(a.Image), "image %s", Quote(a.Image))
	case text.RedactImage(maskTemplates(a.Image, "x")) != maskTemplates(a.Image, "x"):
		v.add(path.With("image"), "image %s contains credentials: remove them, and put the login into Docker's config.json on each host", Quote(text.RedactImage(a.Image)))
	case strings.ContainsAny(maskTemplates(a.Image, "x"), " \t\n\x00") || strings.Contains(a.Image, "://"):
		v.add(path.With("image"), "invalid image %s: expected a Docker reference (redis:7, example.org/web:1) or an absolute path", Quote(text.RedactURLs(a.Image)))
	}
}

// checkCwd is checkPath for a working directory, which may start with {{task.sandbox}}.
func checkCwd(cwd string) error {
	if startsWithSandbox(cwd) {
		return checkCleanPath(cwd)
	}
	return checkPath(cwd)
}

func (v *validator) inRange(path Path, n *int, lo, hi int) {
	if n != nil && (*n < lo || *n > hi) {
		v.add(path, "%s must be between %d and %d, not %d", lastStep(path), lo, hi, *n)
	}
}

func (v *validator) rlimit(path Path, name string, r Rlimit) {
	if sentence := UnknownRlimitMessage(name); sentence != "" {
		v.add(path, "%s", sentence)
		return
	}
	switch {
	case r.Soft > r.Hard:
		v.add(path, "the soft limit of %s (%s) exceeds its hard limit (%s)", name, rlimitText(r.Soft), rlimitText(r.Hard))
	case name == "nofile" && r.Hard == Unlimited:
		v.add(path, "nofile cannot be unlimited on Linux: use a number, such as 1048576")
	}
}

// UnknownRlimitMessage returns the error text for a resource limit that does not exist, and "" for
// one that does.
func UnknownRlimitMessage(name string) string {
	if slices.Contains(RlimitNames, name) {
		return ""
	}
	hint := didYouMean(name, RlimitNames)
	if hint == "" {
		hint = "; valid names: " + strings.Join(RlimitNames, ", ")
	}
	return "unknown resource limit " + Quote(name) + hint
}

func rlimitText(n uint64) string {
	if n == Unlimited {
		return "unlimited"
	}
	return strconv.FormatUint(n, 10)
}
