package web

import "unicode/utf8"

// Graph is a drawing of a dependency graph.
type Graph struct {
	Nodes         []Node
	Arrows        []string // SVG path data
	Width, Height int

	// Narrow is the same graph from top to bottom, which phones show instead. It is nil if this
	// drawing fits a phone, or is the narrower one.
	Narrow *Graph
}

// Node is a box in a Graph.
type Node struct {
	Name, State string
	To          string // the page that the box links to; may be empty
	Broken      bool   // drawn in red, whatever its state
	Last        bool   // placed after all other nodes, even without an edge
	X, Y, Width int    // set by NewGraph
}

// Graph dimensions, in pixels.
const (
	boxHeight   = 40
	minBoxWidth = 80 // fits every state, so that a change of state moves nothing
	boxPadding  = 8
	runeWidth   = 8 // names have a monospace font
	columnGap   = 56
	rowGap      = 34
	boxGap      = 10 // within a column or row
	margin      = 2
	phoneWidth  = 328 // of the content on the narrowest supported screen
)

// NewGraph lays out nodes so that each is to the right of its predecessors. Each edge is a
// (from, to) pair of node indices. The layout of a cycle is unspecified.
func NewGraph(nodes []Node, edges [][2]int) Graph {
	rank := ranks(nodes, edges)
	g := drawGraph(leftToRight, nodes, rank, edges)
	if g.Width <= phoneWidth {
		return g
	}
	if narrow := drawGraph(topToBottom, nodes, rank, edges); narrow.Width < g.Width {
		g.Narrow = &narrow
	}
	return g
}

// Short returns the name, truncated to fit the box.
func (n Node) Short() string {
	const maxRunes = 20
	if utf8.RuneCountInString(n.Name) <= maxRunes {
		return n.Name
	}
	return string([]rune(n.Name)[:maxRunes-1]) + "…"
}

func (n Node) minWidth() int {
	return max(minBoxWidth, utf8.RuneCountInString(n.Short())*runeWidth+2*boxPadding)
}

// Shrinks reports whether the drawing stays legible if it is scaled down to fit a phone. Otherwise
// it scrolls.
func (g Graph) Shrinks() bool { return g.Width <= phoneWidth*4/3 }
