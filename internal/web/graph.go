package web

import (
	"fmt"
	"slices"
	"unicode/utf8"
)

// Graph is a drawing of what comes after what, from left to right.
type Graph struct {
	Nodes         []Node
	Arrows        []string // paths of SVG
	Width, Height int
}

// Node is a box of a Graph, which leads to a page.
type Node struct {
	Name, State, To string
	Last            bool // it comes after all that are not, also without an edge
	X, Y            int
}

// The measures of a Graph, in pixels.
const (
	boxWidth, boxHeight = 170, 44
	gapX, gapY          = 50, 14
	stepX               = boxWidth + gapX
	edge                = 4 // free at the border
)

// NewGraph places nodes so that each stands to the right of all that lead to it. edges are pairs of
// indices: from, to. If they have a circle, it is drawn somehow.
func NewGraph(nodes []Node, edges [][2]int) Graph {
	g, column := Graph{Nodes: nodes}, columns(nodes, edges)
	used := make(map[int]int) // of the height, by column
	take := func(column, height int) (y int) {
		y = edge + used[column]
		used[column] += height + gapY
		g.Height = max(g.Height, y+height+edge)
		return y
	}
	for i := range nodes {
		nodes[i].X, nodes[i].Y = edge+column[i]*stepX, take(column[i], boxHeight)
		g.Width = max(g.Width, nodes[i].X+boxWidth+edge)
	}
	// An arrow passes a column below its boxes: behind one it would seem to end there.
	lanes := make(map[[2]int]int) // by the node at which arrows begin, and column
	for _, e := range edges {
		x, y := nodes[e[0]].X+boxWidth, nodes[e[0]].Y+boxHeight/2
		path := fmt.Sprintf("M%d %d", x, y)
		curve := func(toX, toY int) { path += fmt.Sprintf("C%d %d %[1]d %[4]d %[3]d %[4]d", (x+toX)/2, y, toX, toY) }
		for c := column[e[0]] + 1; c < column[e[1]]; c++ {
			lane := [2]int{e[0], c}
			if lanes[lane] == 0 {
				lanes[lane] = take(c, 0)
			}
			curve(edge+c*stepX, lanes[lane])
			x, y = edge+c*stepX+boxWidth, lanes[lane]
			path += fmt.Sprint("H", x)
		}
		const head = 8
		curve(nodes[e[1]].X-head, nodes[e[1]].Y+boxHeight/2)
		g.Arrows = append(g.Arrows, path+"h7m-5 -4l5 4l-5 4")
	}
	return g
}

// columns returns the column of each node.
func columns(nodes []Node, edges [][2]int) []int {
	order := slices.Clone(edges)
	for i, before := range nodes {
		for j, after := range nodes {
			if after.Last && !before.Last {
				order = append(order, [2]int{i, j})
			}
		}
	}
	column := make([]int, len(nodes))
	for moved, passes := true, 0; moved && passes < len(nodes); passes++ {
		moved = false
		for _, e := range order {
			if column[e[1]] <= column[e[0]] {
				column[e[1]], moved = column[e[0]]+1, true
			}
		}
	}
	return column
}

// Short returns the name as far as there is room for it.
func (n Node) Short() string {
	const most = 20
	if utf8.RuneCountInString(n.Name) <= most {
		return n.Name
	}
	return string([]rune(n.Name)[:most-1]) + "…"
}
