package text

import "strings"

// A part of a URL cannot be redacted later, because it may lack the "://" or the "@" around the
// password. These functions therefore redact the URL that their cut would split. Other URLs stay
// as they are, for readers who may see them.

// Head returns at most the first limit bytes of s, less a partial character.
func Head(s string, limit int) string {
	if len(s) <= limit {
		return s
	}
	if start, end, ok := urlAround(s, limit); ok {
		s = s[:start] + RedactURL(s[start:end])
	}
	return firstBytes(s, limit)
}

// Tail returns at most the last limit bytes of s, less a partial character.
func Tail(s string, limit int) string {
	if len(s) <= limit {
		return s
	}
	if start, end, ok := urlAround(s, len(s)-limit); ok {
		s = RedactURL(s[start:end]) + s[end:]
	}
	return lastBytes(s, limit)
}

// Abbreviate is like Truncate, for text in which URLs may have to be redacted later.
func Abbreviate(s string, limit int) string {
	if len(s) <= limit {
		return s
	}
	return Head(s, limit) + ellipsis
}

// RedactFirstWord treats the first word of s as the rest of a URL. It is for text whose beginning was
// lost before Tail could see it.
func RedactFirstWord(s string) string {
	end := urlLength(s)
	if at := strings.LastIndexByte(s[:end], '@'); at >= 0 {
		return RedactURL(Redacted+s[at:end]) + s[end:]
	}
	return s
}

// urlAround returns the bounds of the URL that a cut at offset would split, as findURL does.
func urlAround(s string, offset int) (start, end int, ok bool) {
	word := strings.LastIndexAny(s[:offset], urlTerminators) + 1
	start, end, ok = findURL(s[word:])
	start += word
	end += word
	return start, end, ok && start < offset && offset < end
}
