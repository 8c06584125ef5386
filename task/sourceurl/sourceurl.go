package sourceurl

import "net/url"

// host never resolves (RFC 6761, section 6.4). It is stored in launched tasks, so it must not change.
const host = "source.dewar.invalid"

// FromPath returns the URL for an absolute path.
func FromPath(path string) string {
	u := url.URL{Scheme: "http", Host: host, Path: path}
	return u.String()
}

// Path returns the path that a URL stands for. ok is false for the URL of a download.
func Path(rawURL string) (path string, ok bool) {
	u, err := url.Parse(rawURL)
	if err != nil || u.Host != host {
		return "", false
	}
	return u.Path, true
}
