package logscan

// Decode returns a JSON log line as one printable line, and any other line unchanged.
func Decode(line string) string { return decode(line) }
