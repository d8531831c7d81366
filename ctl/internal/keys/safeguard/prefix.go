// Package safeguard has the protections that the commands which change keys share: the signs of a mistyped prefix, the
// question at a terminal, the check for input that a terminal has cut, and the command that undoes a deletion.
package safeguard

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
)

// IsRoot reports whether a prefix names nothing: it is empty, or has only separators.
func IsRoot(prefix string) bool { return strings.Trim(prefix, `/\.:`) == "" }

// EndsInWord reports whether a prefix ends with a letter or a digit.
func EndsInWord(prefix string) bool {
	last, _ := utf8.DecodeLastRuneInString(prefix)
	return unicode.IsLetter(last) || unicode.IsDigit(last)
}

// SplitsName reports whether a key's prefix ends inside a name, as /prod does in /production/x and /prod-eu/x.
// separator is an additional separator of names, or "".
func SplitsName(prefix, key, separator string) bool {
	rest := key[len(prefix):]
	if rest == "" || !EndsInWord(prefix) || rest[0] == '/' || separator != "" && (strings.HasPrefix(rest, separator) || strings.HasSuffix(prefix, separator)) {
		return false
	}
	return strings.Contains(key, "/") || rest[0] != '.' && rest[0] != ':'
}

// WildcardAdvice returns the advice for a key that looks like a shell's pattern, or "". command is a format with the
// pattern's fixed beginning as its argument.
func WildcardAdvice(key, command string) string {
	prefix, _, found := strings.Cut(key, "*")
	if !found {
		return ""
	}
	return `"*" is not a wildcard: for the keys that begin with the text before it, run holdfast ` + fmt.Sprintf(command, ShellWord(prefix))
}

// KeysListed bounds the keys in a warning.
const KeysListed = 20

// NameKeys names the start of a list of total keys.
func NameKeys(keys []string, total int) string {
	var names []string
	for _, key := range keys[:min(len(keys), KeysListed)] {
		names = append(names, changeset.Text(key))
	}
	if total > KeysListed {
		names = append(names, fmt.Sprintf("and %d more", total-KeysListed))
	}
	return strings.Join(names, ", ")
}
