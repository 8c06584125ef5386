package text

// NextCommonLine returns the positions of the common line that is reached by skipping the fewest
// lines, or the lengths of a and b if that takes limit lines or more.
func NextCommonLine(a, b []string, limit int) (i, j int) {
	for skipped := range min(len(a)+len(b), limit) {
		for i := max(0, skipped-len(b)+1); i <= min(skipped, len(a)-1); i++ {
			if a[i] == b[skipped-i] {
				return i, skipped - i
			}
		}
	}
	return len(a), len(b)
}
