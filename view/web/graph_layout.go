package web

import (
	"fmt"
	"slices"
)

// direction is the direction of a graph's arrows. A layout measures "along" and "across" it.
type direction int

const (
	leftToRight direction = iota
	topToBottom
)

// orient converts (along, across) to (x, y), and back.
func (d direction) orient(a, b int) (int, int) {
	if d == topToBottom {
		return b, a
	}
	return a, b
}

// point formats a point for SVG path data.
func (d direction) point(along, across int) string {
	x, y := d.orient(along, across)
	return fmt.Sprint(x, " ", y)
}

// band is the space of one rank: a column of boxes, or a row if the graph runs from top to bottom.
type band struct {
	start, end   int // along
	offset, used int // across
}

// reserve takes the next size pixels across the band, and returns their middle relative to its offset.
func (b *band) reserve(size int) (middle int) {
	if b.used > 0 {
		b.used += boxGap
	}
	b.used += size
	return b.used - size/2
}

// lane is where the arrows from a node cross a band. They pass beside its boxes, because behind a box
// an arrow would appear to end there.
type lane struct{ from, rank int }

// graphLayout holds the positions of a graph's parts.
type graphLayout struct {
	direction
	rank    []int // by node
	bands   []band
	middles []int        // by node, across its band
	lanes   map[lane]int // across its band
}

func newGraphLayout(d direction, nodes []Node, rank []int, edges [][2]int) *graphLayout {
	l := &graphLayout{direction: d, rank: rank, bands: newBands(d, nodes, rank), lanes: make(map[lane]int)}
	for i, n := range nodes {
		_, size := d.orient(n.minWidth(), boxHeight)
		l.middles = append(l.middles, l.bands[rank[i]].reserve(size))
	}
	for _, e := range edges {
		for r := rank[e[0]] + 1; r < rank[e[1]]; r++ {
			if _, exists := l.lanes[lane{e[0], r}]; !exists {
				l.lanes[lane{e[0], r}] = l.bands[r].reserve(0)
			}
		}
	}
	widest := 0
	for _, b := range l.bands {
		widest = max(widest, b.used)
	}
	for i := range l.bands {
		l.bands[i].offset = margin
		if d == topToBottom { // boxes differ in width, so only centered ones form a straight line
			l.bands[i].offset += (widest - l.bands[i].used) / 2
		}
	}
	return l
}

func drawGraph(d direction, nodes []Node, rank []int, edges [][2]int) Graph {
	l := newGraphLayout(d, nodes, rank, edges)
	g := Graph{Nodes: slices.Clone(nodes)}
	for i := range g.Nodes {
		n, b := &g.Nodes[i], l.bands[rank[i]]
		_, size := d.orient(n.minWidth(), boxHeight)
		n.X, n.Y = d.orient(b.start, b.offset+l.middles[i]-size/2)
		n.Width, _ = d.orient(b.end-b.start, size)
	}
	for _, e := range edges {
		g.Arrows = append(g.Arrows, l.drawArrow(e[0], e[1]))
	}
	for _, b := range l.bands {
		width, height := d.orient(b.end+margin, b.offset+b.used+margin)
		g.Width = max(g.Width, width)
		g.Height = max(g.Height, height)
	}
	return g
}

func (l *graphLayout) drawArrow(from, to int) string {
	first, last := l.bands[l.rank[from]], l.bands[l.rank[to]]
	a := newArrow(l.direction, first.end, first.offset+l.middles[from])
	for r := l.rank[from] + 1; r < l.rank[to]; r++ {
		b := l.bands[r]
		a.curveTo(b.start, b.offset+l.lanes[lane{from, r}])
		a.lineTo(b.end)
	}
	a.pointAt(last.start, last.offset+l.middles[to])
	return a.path
}

// newBands returns an empty band for each rank, long enough for its largest box.
func newBands(d direction, nodes []Node, rank []int) []band {
	var lengths []int
	for i, n := range nodes {
		for len(lengths) <= rank[i] {
			lengths = append(lengths, 0)
		}
		length, _ := d.orient(n.minWidth(), boxHeight)
		lengths[rank[i]] = max(lengths[rank[i]], length)
	}
	var bands []band
	gap, _ := d.orient(columnGap, rowGap)
	start := margin
	for _, length := range lengths {
		bands = append(bands, band{start: start, end: start + length})
		start += length + gap
	}
	return bands
}

// arrow builds the SVG path data of an edge.
type arrow struct {
	direction
	path          string
	along, across int // the end of path
}

func newArrow(d direction, along, across int) *arrow {
	return &arrow{direction: d, path: "M" + d.point(along, across), along: along, across: across}
}

func (a *arrow) lineTo(along int) {
	a.path += "L" + a.point(along, a.across)
	a.along = along
}

func (a *arrow) curveTo(along, across int) {
	halfway := (a.along + along) / 2
	a.path += "C" + a.point(halfway, a.across) + " " + a.point(halfway, across) + " " + a.point(along, across)
	a.along = along
	a.across = across
}

// pointAt completes the arrow with a head that touches the given point.
func (a *arrow) pointAt(along, across int) {
	const headLength, headWidth = 6, 4
	a.curveTo(along-headLength, across)
	a.lineTo(along - 1)
	a.path += "M" + a.point(along-headLength, across-headWidth) + "L" + a.point(along-1, across) + "L" + a.point(along-headLength, across+headWidth)
}

// ranks returns for each node the length of the longest path that leads to it.
func ranks(nodes []Node, edges [][2]int) []int {
	order := slices.Clone(edges)
	for i, before := range nodes {
		for j, after := range nodes {
			if after.Last && !before.Last {
				order = append(order, [2]int{i, j})
			}
		}
	}
	rank := make([]int, len(nodes))
	for moved, passes := true, 0; moved && passes < len(nodes); passes++ {
		moved = false
		for _, e := range order {
			if rank[e[1]] <= rank[e[0]] {
				rank[e[1]] = rank[e[0]] + 1
				moved = true
			}
		}
	}
	return rank
}
