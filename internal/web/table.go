package web

import "slices"

// Table is a table of a page. A column named STATE, VERDICT or HEALTH has states, which have a colour.
type Table struct {
	Head []string
	Rows [][]Cell
}

// Cell is a cell of a Table: a text, which leads somewhere if To is not empty, or several links.
type Cell struct {
	Text, To string
	Links    []Link
	Spark    string // a Sparkline before the text
}

// NewTable returns a table whose first row is the head, as package show makes them. link, unless nil,
// returns the address to which the first cell of a row leads.
func NewTable(rows [][]string, link func(first string) string) Table {
	if len(rows) == 0 {
		return Table{}
	}
	t := Table{Head: rows[0]}
	for _, texts := range rows[1:] {
		t.Rows = append(t.Rows, Cells(texts...))
		if link != nil {
			t.Rows[len(t.Rows)-1][0].To = link(texts[0])
		}
	}
	return t
}

// Cells returns cells with these texts.
func Cells(texts ...string) []Cell {
	cells := make([]Cell, len(texts))
	for i, text := range texts {
		cells[i].Text = text
	}
	return cells
}

// WithoutEmpty leaves out columns that have nothing but a head.
func (t Table) WithoutEmpty() Table {
	left := Table{Rows: make([][]Cell, len(t.Rows))}
	for i, head := range t.Head {
		if !slices.ContainsFunc(t.Rows, func(row []Cell) bool { return row[i].Text != "" || len(row[i].Links) > 0 }) {
			continue
		}
		left.Head = append(left.Head, head)
		for n, row := range t.Rows {
			left.Rows[n] = append(left.Rows[n], row[i])
		}
	}
	return left
}

// IsState reports whether a column has states or verdicts, which have a colour.
func (t Table) IsState(column int) bool {
	return slices.Contains([]string{"STATE", "VERDICT", "HEALTH"}, t.Head[column])
}
