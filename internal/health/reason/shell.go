package reason

import (
	"regexp"
	"runtime"
	"strings"
	"sync"
)

var plainWord = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[\w./:,=@%+-]+$`) })

// ShellWord quotes an argument of a command that a message advises, if a shell needs that.
func ShellWord(word string) string {
	if plainWord().MatchString(word) {
		return word
	}
	if runtime.GOOS == "windows" {
		return windowsWord(word)
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

// windowsWord quotes a path so that both cmd.exe and PowerShell accept it. cmd.exe has no single quotes.
func windowsWord(word string) string {
	if plainWord().MatchString(strings.ReplaceAll(word, `\`, "/")) {
		return word
	}
	return `"` + strings.ReplaceAll(word, `"`, `""`) + `"`
}
