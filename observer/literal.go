package observer

import (
	"bytes"
	"math"
	"strings"
)

// literal is a text to search logs for. bytes.Index stops wherever the first byte of a text is, which
// may be several times in each line. This stops at the byte that is the rarest in the log.
type literal struct {
	text         []byte
	lower, upper string // text in both cases, if the case is ignored; otherwise as it is
	anyCase      bool
}

// newLiteral takes a text that is not empty. With anyCase it has to be ASCII.
func newLiteral(text string, anyCase bool) literal {
	if anyCase {
		return literal{[]byte(text), strings.ToLower(text), strings.ToUpper(text), true}
	}
	return literal{[]byte(text), text, text, false}
}

// index returns where the text is first found in a block, or -1.
func (l literal) index(block []byte) int {
	rare := l.rarest(block[:min(len(block), 2<<10)])
	at := l.indexBy(block, rare, l.lower[rare])
	if l.upper[rare] == l.lower[rare] {
		return at
	}
	if at >= 0 {
		block = block[:at+len(l.text)]
	}
	if earlier := l.indexBy(block, rare, l.upper[rare]); earlier >= 0 {
		return earlier
	}
	return at
}

// rarest returns the position of that byte of the text which a sample has least often.
func (l literal) rarest(sample []byte) (rare int) {
	least := math.MaxInt
	for i := range min(len(l.text), 64) {
		n := bytes.Count(sample, []byte{l.lower[i]})
		if l.upper[i] != l.lower[i] {
			n += bytes.Count(sample, []byte{l.upper[i]})
		}
		if n < least {
			rare, least = i, n
		}
	}
	return rare
}

// indexBy returns where the text is first found with the byte c at the position rare, or -1.
func (l literal) indexBy(block []byte, rare int, c byte) int {
	n := len(l.text)
	for at := 0; at+n <= len(block); at++ {
		skip := bytes.IndexByte(block[at+rare:len(block)-n+rare+1], c)
		if skip < 0 {
			break
		}
		at += skip
		here := block[at : at+n]
		const caseBit = 'a' - 'A'
		if ((here[0]^l.text[0])|(here[n-1]^l.text[n-1]))&^caseBit != 0 {
			continue
		}
		if bytes.Equal(here, l.text) || l.anyCase && bytes.EqualFold(here, l.text) {
			return at
		}
	}
	return -1
}
