package text

import "strings"

// Redacted replaces a credential in a URL.
const Redacted = "xxxxx"

// RedactURL returns a URL or a request path without the parts that may hold credentials:
// the user information (a token is often given as the user name), the query values and
// the fragment. It works on the text alone, so it also accepts URLs that do not parse,
// such as templates and ZooKeeper's host lists.
func RedactURL(url string) string {
	prefix, rest := redactUsers(url)
	rest, _, hasFragment := strings.Cut(rest, "#")
	rest, query, hasQuery := strings.Cut(rest, "?")
	if hasQuery {
		rest += "?" + redactQuery(query)
	}
	if hasFragment {
		rest += "#" + Redacted
	}
	return prefix + rest
}

// redactUsers is like redactUser, but continues with any URLs in what looks like the path, as in
// a list that is joined by commas.
func redactUsers(url string) (prefix, rest string) {
	var b strings.Builder
	fromLastAt := len(url) - strings.LastIndexByte(url, '@') // a shorter rest has no user information
	for {
		prefix, rest = redactUser(url)
		b.WriteString(prefix)
		next := strings.Index(rest, "://")
		if next < 0 || len(rest) < fromLastAt || strings.ContainsAny(rest[:next], "?#") {
			return b.String(), rest
		}
		b.WriteString(rest[:next])
		url = rest[next:]
	}
}

// redactUser splits a URL before its host, and redacts the first part. The user
// information extends to the last "@". Unless the URL begins with a valid host, that is so
// even past a slash: a password that was not percent-encoded is a common reason for a URL to
// appear in an error message.
func redactUser(url string) (prefix, rest string) {
	rest = url
	if scheme, after, ok := strings.Cut(url, "://"); ok && !strings.ContainsAny(scheme, "/?#@") {
		prefix, rest = scheme+"://", after
	}
	authority := rest[:authorityLength(rest)]
	at := strings.LastIndexByte(authority, '@')
	if !isHost(authority[at+1:]) {
		at = strings.LastIndexByte(rest, '@')
	}
	if at < 0 {
		return prefix, rest
	}
	if strings.ContainsAny(rest[:at], "?#") { // what follows the "@" may be part of a query value
		return prefix + Redacted, ""
	}
	return prefix + Redacted + "@", rest[at+1:]
}

// authorityLength returns the offset of the path, query or fragment in a URL without a scheme.
func authorityLength(s string) int {
	if n := strings.IndexAny(s, "/?#"); n >= 0 {
		return n
	}
	return len(s)
}

// isHost reports whether s has the form HOST or HOST:PORT.
func isHost(s string) bool {
	_, port, hasPort := strings.Cut(s[strings.LastIndexByte(s, ']')+1:], ":")
	return !hasPort || port != "" && strings.Trim(port, "0123456789") == ""
}

func redactQuery(query string) string {
	pairs := strings.Split(query, "&")
	for i, pair := range pairs {
		name, value, _ := strings.Cut(pair, "=")
		isNextURL := strings.Contains(name, "://") || strings.Contains(name, "@")
		if strings.Trim(value, "=") != "" && !isNextURL {
			pairs[i] = name + "=" + Redacted
		} else if pair != "" { // a bare token, perhaps with base64 padding
			pairs[i] = Redacted
		}
	}
	return strings.Join(pairs, "&")
}

// RedactURLs applies RedactURL to every URL in a message. A URL starts with a scheme and
// "://", and ends before white space or a double quote.
func RedactURLs(message string) string { return replaceURLs(message, RedactURL) }

// RedactWebhooks is like RedactURLs, but also hides paths, in which webhooks have their secret.
func RedactWebhooks(message string) string {
	return replaceURLs(message, func(url string) string {
		prefix, rest := redactUser(url)
		if n := authorityLength(rest); len(rest) > n+1 {
			rest = rest[:n] + "/" + Redacted
		}
		return prefix + rest
	})
}

// RedactImage hides the user information in an image name such as user:password@host/name.
func RedactImage(name string) string {
	slash := strings.LastIndexByte(name, '/') // an "@" after it introduces a digest
	at := strings.LastIndexByte(name[:slash+1], '@')
	if at < 0 || strings.HasPrefix(name, "/") {
		return name
	}
	return Redacted + name[at:]
}

func replaceURLs(message string, replace func(string) string) string {
	var b strings.Builder
	for {
		start, end, ok := findURL(message)
		if !ok {
			return b.String() + message
		}
		b.WriteString(message[:start])
		b.WriteString(replace(message[start:end]))
		message = message[end:]
	}
}

const urlTerminators = " \t\r\n\""

// findURL returns the bounds of the first URL in a message, from its "://" on and without trailing
// punctuation.
func findURL(message string) (start, end int, ok bool) {
	before, rest, ok := strings.Cut(message, "://")
	if !ok {
		return 0, 0, false
	}
	rest = strings.TrimRight(rest[:urlLength(rest)], `.,:;)'\`)
	return len(before), len(before) + len("://") + len(rest), true
}

// urlLength returns the offset of the first character in s that ends a URL.
func urlLength(s string) int {
	if n := strings.IndexAny(s, urlTerminators); n >= 0 {
		return n
	}
	return len(s)
}
