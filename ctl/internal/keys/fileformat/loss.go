package fileformat

import (
	"regexp"
	"strings"
	"sync"
)

// Loss is a way in which a valid setting can change between its file, the store and an application. The text states
// the condition, then the action.
type Loss string

const keepWhole = "to keep the file as it is, import it with --whole"

// The losses of an import.
const (
	lostNull    Loss = "the store has no null, so a null is stored as typed, and exported as a string; remove the setting, or quote the value"
	lostName    Loss = "a name contains the separator or a slash, so it can't be told from nested names; " + keepWhole
	lostMapping Loss = "the names of a mapping count from 0, so export --nested writes a list; " + keepWhole
	lostNumber  Loss = "a number such as 0644 or 1_000 is stored as typed, and exported as a string, which an application can " +
		"read as another number or refuse; write plain decimal digits, or quote the value"
	lostString Loss = "export --nested takes the string [] or {} for an empty list or mapping; " + keepWhole
)

// The losses of an export.
const (
	emptiedList Loss = "[] is written as an empty value, which Spring Boot reads as an empty list; to keep the text, omit --nested"
	emptyAsText Loss = "[] or {} is written as text, not as an empty list or mapping; if the application needs those, use -o yaml --nested"
	envEscaped  Loss = "the value needs escapes that Docker Compose decodes, but Node and other .env readers keep or cut; for those readers, use -o json --nested"
	envUnclosed Loss = "the value ends with a backslash, so Node doubles it, and python-dotenv can also lose the next settings; for those readers, use -o json --nested"
	envExpanded Loss = `python-dotenv changes ${NAME} and \\ even in single quotes; for that reader, use -o json --nested`
)

// Losses lists the affected keys by their loss.
type Losses map[Loss][]string

func (l Losses) add(loss Loss, key string) { l[loss] = append(l[loss], key) }

// isEmptyCollection reports whether an import stores an empty list or mapping as this value.
func isEmptyCollection(value string) bool { return value == "[]" || value == "{}" }

// specialNumber matches the numbers of YAML 1.1, YAML 1.2 and TOML that a decimal parser misreads or refuses.
var specialNumber = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^[-+]?(?:` + strings.Join([]string{
		`0+[1-7][0-7]+`,                     // octal, from 8
		`0b[01_]+|0o[0-7_]+|0x[\da-fA-F_]+`, // with a base
		`(?:\d+_[\d_]*(?:\.[\d_]*)?|\d*\.\d+_[\d_]*)(?:[eE][-+]?\d+)?`, // with separators
		`[1-9][\d_]*(?::[0-5]?\d)+(?:\.[\d_]*)?`,                       // base 60
		`\.(?:inf|Inf|INF|nan|NaN|NAN)`,
	}, "|") + `)$`)
})
