package v1

// Quotation holds the lines of a task's logs that explain its failure. The task's host has selected and
// shortened them, and has masked its secrets and the credentials of URLs.
type Quotation struct {
	Lines []QuotedLine `json:"lines"` // those of the process that has failed come first
}

// QuotedLine is a line of a Quotation.
type QuotedLine struct {
	Process string `json:"process"`
	Text    string `json:"text"` // for people; a JSON log line is decoded
}
