package text

import (
	"strings"
	"testing"
)

// The secrets in these tests consist of the letter Q, so that any part of one is noticed.

func TestRedactURLLists(t *testing.T) {
	for list, want := range map[string]string{
		"amqp://a:QQ@mq1:5672//;amqp://a:QQ@mq2:5672//":    "amqp://xxxxx@mq1:5672//;amqp://xxxxx@mq2:5672//",
		"redis://r1/0,redis://:QQ@r2/0|redis://:Q/Q@r3/0":  "redis://r1/0,redis://xxxxx@r2/0|redis://xxxxx@r3/0",
		"['redis://:QQ@r1/0','redis://:QQ@r2/0?key=QQ":     "['redis://xxxxx@r1/0','redis://xxxxx@r2/0?key=xxxxx",
		"redis://r1/0,redis://:Q#Q@r2/0":                   "redis://r1/0,redis://xxxxx",
		"redis://r1/0?ssl,redis://:QQ@r2/0?db=1":           "redis://r1/0?xxxxx",
		"https://proxy/https://a:QQ@host/":                 "https://proxy/https://xxxxx@host/",
		"https://host/?next=https://a:QQ@hooks/QQ":         "https://host/?next=xxxxx",
		"https://one/@scope/name,https://two/name@version": "https://one/@scope/name,https://two/name@version",
	} {
		if got := RedactURLs(list); got != want {
			t.Errorf("RedactURLs(%q) = %q, want %q", list, got, want)
		}
	}
}

func TestShorteningKeepsURLsRedactable(t *testing.T) {
	const url = "postgres://shop:QQQQQQQQQQQQ@db/shop?key=QQQQ"
	const message = "cannot reach " + url + " or redis://:Q@r1/0,redis://:QQQQQQQQ@r2/0: down"
	for name, shorten := range map[string]func(string, int) string{"Head": Head, "Tail": Tail, "Abbreviate": Abbreviate, "TruncateMiddle": TruncateMiddle} {
		for limit := range len(message) + 1 {
			got := shorten(message, limit)
			if strings.Contains(RedactURLs(got), "Q") || len(strings.ReplaceAll(got, ellipsis, "")) > limit {
				t.Errorf("%s to %d bytes = %q", name, limit, got)
			}
		}
		if got := shorten(message+strings.Repeat(" ", 20)+"end", len(message)+20); !strings.Contains(got, url) {
			t.Errorf("%s changed a URL that it did not split: %q", name, got)
		}
	}
}
