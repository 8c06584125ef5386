package web

import "slices"

// Table is an HTML table. Cells in columns named STATE, VERDICT, HEALTH or RESULT are colored
// by their value.
type Table struct {
	Head []string
	Rows [][]Cell
}

// Cell is a table cell. It contains either text, which is a link if To is set, or several
// links.
type Cell struct {
	Text, To string
	Links    []Link
	Spark    string // a Sparkline shown before the text
	Tag      string // a badge shown after the text
	Minor    bool   // an unremarkable value, which is dimmed, and omitted on phones
	Broken   bool   // in the first cell, marks the row in red
}

// NewTable returns a table from rows, the first of which is the header. If link is not nil, it
// returns the URL for the first cell of each row.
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

// Cells returns a plain cell for each text.
func Cells(texts ...string) []Cell {
	cells := make([]Cell, len(texts))
	for i, text := range texts {
		cells[i].Text = text
	}
	return cells
}

// WithoutEmpty returns the table without its empty columns.
func (t Table) WithoutEmpty() Table {
	return t.withColumns(func(column int) bool {
		return slices.ContainsFunc(t.Rows, func(row []Cell) bool { return row[column].Text != "" || len(row[column].Links) > 0 })
	})
}

// Without returns the table without the named column.
func (t Table) Without(head string) Table {
	return t.withColumns(func(column int) bool { return t.Head[column] != head })
}

func (t Table) withColumns(keep func(column int) bool) Table {
	result := Table{Rows: make([][]Cell, len(t.Rows))}
	for i, head := range t.Head {
		if !keep(i) {
			continue
		}
		result.Head = append(result.Head, head)
		for n, row := range t.Rows {
			result.Rows[n] = append(result.Rows[n], row[i])
		}
	}
	return result
}

// BrokenFirst marks the rows for which isBroken, given the text of the first cell, returns true,
// and moves them to the top.
func (t Table) BrokenFirst(isBroken func(first string) bool) Table {
	var broken, others [][]Cell
	for _, row := range t.Rows {
		row[0].Broken = isBroken(row[0].Text)
		if row[0].Broken {
			broken = append(broken, row)
		} else {
			others = append(others, row)
		}
	}
	return Table{t.Head, append(broken, others...)}
}

// WithoutRepeats abbreviates each long note, the last cell of a row, that repeats the one above.
func (t Table) WithoutRepeats() Table {
	const minLength = 30
	previous := ""
	for _, row := range t.Rows {
		note := &row[len(row)-1]
		if len(note.Text) >= minLength && note.Text == previous {
			note.Text = "same as above"
		} else {
			previous = note.Text
		}
	}
	return t
}

// IsState reports whether a column contains states or verdicts, which are colored.
func (t Table) IsState(column int) bool {
	return slices.Contains([]string{"STATE", "VERDICT", "HEALTH", "RESULT"}, t.Head[column])
}
