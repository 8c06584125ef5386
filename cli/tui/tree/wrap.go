package tree

import (
	"strings"

	"github.com/charmbracelet/x/ansi"
)

// MaxCauseLines is how many lines of a terminal the cause of a failure may take in a list.
const MaxCauseLines = 4

// Wrap breaks a printable line into at most maxLines lines of a width, and indents all but the first.
// What does not fit is cut from the end.
func Wrap(line string, width, maxLines int) (lines []string) {
	const indent = "  "
	for len(lines) < maxLines-1 && ansi.StringWidth(line) > width {
		head := ansi.Truncate(line, width, "")
		if space := strings.LastIndexByte(head, ' '); space > len(head)*3/4 { // JSON has few spaces
			head = head[:space]
		}
		lines = append(lines, head)
		line = indent + strings.TrimLeft(line[len(head):], " ")
	}
	return append(lines, ansi.Truncate(line, width, "…"))
}
