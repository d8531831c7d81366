package logging

import (
	"strconv"
	"strings"
)

// textBytesMax limits a client's text in a log line. A key can be as large as a request.
const textBytesMax = 256

// Text prepares a name or key that a client has chosen for a log line. Text truncates it, and escapes the
// characters that could control a terminal or reorder the line, which JSON leaves as they are.
func Text(s string) string {
	if len(s) > textBytesMax {
		return Text(s[:textBytesMax]) + "…"
	}
	quoted := strconv.Quote(s)
	return strings.ReplaceAll(quoted[1:len(quoted)-1], `\"`, `"`)
}
