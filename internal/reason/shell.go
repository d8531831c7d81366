package reason

import (
	"regexp"
	"strings"
)

var plainWord = regexp.MustCompile(`^[\w./:,=@%+-]+$`)

// ShellWord quotes an argument of a command that a message advises, if a shell needs that.
func ShellWord(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
