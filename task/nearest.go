package task

import (
	"slices"
	"strconv"
	"strings"
)

// Nearest returns the candidate that a person who wrote word most likely meant, or ""
// if none is similar. At most a third of the letters may differ, or one of two. The
// first of equally similar candidates wins. Nearest is meant for error messages and
// returns "" for words longer than a line. In a very long list it considers only the
// first candidates.
func Nearest(word string, candidates []string) string {
	const maxLen = 80
	best, distance := "", min(max(1, len(word)/3), len(word)-1)+1
	if len(word) > maxLen {
		return ""
	}
	work := 1_000_000 // cells of editDistance's table: a few milliseconds
	for _, c := range candidates {
		if len(c) > maxLen || abs(len(c)-len(word)) >= distance {
			continue
		}
		work -= len(word) * len(c)
		if work < 0 {
			break
		}
		if d := editDistance(word, c); d < distance {
			best, distance = c, d
		}
	}
	return best
}

func abs(n int) int { return max(n, -n) }

// editDistance counts the insertions, deletions, substitutions and adjacent transpositions that
// turn a into b (optimal string alignment). It ignores case.
func editDistance(a, b string) int {
	prior, last, row := make([]int, len(b)+1), make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range last {
		last[j] = j
	}
	for i := 1; i <= len(a); i++ {
		row[0] = i
		for j := 1; j <= len(b); j++ {
			row[j] = min(last[j]+1, row[j-1]+1, last[j-1]+substitutionCost(a[i-1], b[j-1]))
			if i > 1 && j > 1 && substitutionCost(a[i-1], b[j-2])+substitutionCost(a[i-2], b[j-1]) == 0 {
				row[j] = min(row[j], prior[j-2]+1)
			}
		}
		prior, last, row = last, row, prior
	}
	return last[len(b)]
}

func substitutionCost(a, b byte) int {
	if toLowerASCII(a) == toLowerASCII(b) {
		return 0
	}
	return 1
}

func toLowerASCII(c byte) byte {
	if c >= 'A' && c <= 'Z' {
		return c + 'a' - 'A'
	}
	return c
}

// didYouMean returns a suggestion for the end of a sentence, or "".
func didYouMean(word string, candidates []string) string {
	if n := Nearest(word, candidates); n != "" && n != word {
		return "; did you mean " + Quote(n) + "?"
	}
	return ""
}

// Quote quotes text for a message, eliding the middle if it is long.
func Quote(text string) string {
	const maxLen = 120
	if len(text) <= maxLen {
		return strconv.Quote(text)
	}
	head, tail := []rune(text[:2*maxLen/3]), []rune(text[len(text)-maxLen/4:])
	return strconv.Quote(string(head[:len(head)-1]) + "…" + string(tail[1:]))
}

// NearestHost returns the host that was most likely meant by name, or "" if none is similar. A
// name without a domain is compared with the first label of each host.
func NearestHost(name string, hosts []string) string {
	if strings.Contains(name, ".") {
		if nearest := Nearest(name, hosts); nearest != "" {
			return nearest
		}
	}
	labels := make([]string, len(hosts))
	for i, host := range hosts {
		labels[i], _, _ = strings.Cut(host, ".")
	}
	label, _, _ := strings.Cut(name, ".")
	if nearest := Nearest(label, labels); nearest != "" {
		return hosts[slices.Index(labels, nearest)]
	}
	return ""
}
