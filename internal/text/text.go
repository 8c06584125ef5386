package text

import (
	"strconv"
	"strings"
	"unicode/utf8"
)

const ellipsis = "…"

// Truncate returns s if it has at most limit bytes. Otherwise it returns the first limit
// bytes of s, less a partial character, followed by "…".
func Truncate(s string, limit int) string {
	if len(s) <= limit {
		return s
	}
	return firstBytes(s, limit) + ellipsis
}

// TruncateMiddle is like Abbreviate, but keeps both ends of s and puts "…" between them.
func TruncateMiddle(s string, limit int) string {
	if len(s) <= limit {
		return s
	}
	return Head(s, limit-limit/2) + ellipsis + Tail(s, limit/2)
}

// lastBytes returns at most the last n bytes of s, less a partial character.
func lastBytes(s string, n int) string {
	from := max(0, len(s)-n)
	for i := 1; i < utf8.UTFMax && from < len(s) && !utf8.RuneStart(s[from]); i++ {
		from++
	}
	return s[from:]
}

// firstBytes returns at most the first n bytes of s, less a partial character.
func firstBytes(s string, n int) string {
	if len(s) <= n {
		return s
	}
	for i := 1; i < utf8.UTFMax && n > 0 && !utf8.RuneStart(s[n]); i++ {
		n--
	}
	return s[:n]
}

// Count returns n followed by a regular English noun: "1 task", "2 tasks", "0 processes".
func Count(n int, noun string) string {
	switch {
	case n == 1:
	case strings.HasSuffix(noun, "s"):
		noun += "es"
	case len(noun) > 1 && strings.HasSuffix(noun, "y") && !strings.ContainsRune("aeiou", rune(noun[len(noun)-2])):
		noun = noun[:len(noun)-1] + "ies"
	default:
		noun += "s"
	}
	return strconv.Itoa(n) + " " + noun
}

// ShellQuote returns word in a form that a POSIX shell reads as one literal argument.
func ShellQuote(word string) string {
	const literal = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./:@%+=,"
	if word != "" && strings.Trim(word, literal) == "" {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
