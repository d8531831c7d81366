package fileformat

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"
	"unicode/utf16"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
)

// SettingsWriter writes keys, without their prefix, as a .env, .properties or TOML file. These formats don't mark
// their end, so nothing is written until every key is accepted.
type SettingsWriter struct {
	to     io.Writer
	format Format
	prefix string
	values map[string]string // by name, in the format's syntax
	bytes  int               // of the names and values, and after Finish of the file
	losses Losses
}

// UnfitError means that a format can't hold a key exactly.
type UnfitError struct {
	Format Format
	Key    string
	Cause  error
	Nested bool // the error is from a NestedWriter
}

func (e *UnfitError) Error() string {
	action := "use another prefix, or -o yaml"
	switch {
	case e.Nested:
		action += " without --nested"
	case errors.Is(e.Cause, errSlashInName):
		action = "pass --nested for names such as DB_PORT, or " + action
	}
	return fmt.Sprintf("the %s format can't hold the key %s, because %v: %s", e.Format, shown(e.Key), e.Cause, action)
}

var (
	errNoName      = errors.New("no name remains after the prefix")
	errBinary      = errors.New("the name or the value is binary data")
	errSlashInName = errors.New("the name has a slash")
	errTooLarge    = fmt.Errorf("the file would exceed %d MiB or %d keys", BytesMax>>20, KeysMax)
)

// NewSettingsWriter starts a file of a prefix. The format is Env, Properties or TOML.
func NewSettingsWriter(to io.Writer, format Format, prefix string) *SettingsWriter {
	return &SettingsWriter{to: to, format: format, prefix: prefix, values: map[string]string{}, losses: Losses{}}
}

// Add accepts one entry, or returns an UnfitError.
func (w *SettingsWriter) Add(e changeset.Entry) error {
	if err := w.set(e.Key[len(w.prefix):], e); err != nil {
		return &UnfitError{Format: w.format, Key: e.Key, Cause: err}
	}
	return nil
}

func (w *SettingsWriter) set(name string, e changeset.Entry) (err error) {
	value := e.Value
	if isEmptyCollection(value) {
		w.losses.add(emptyAsText, e.Key)
	}
	switch {
	case name == "":
		return errNoName
	case !changeset.IsText(name) || !changeset.IsText(value):
		return errBinary
	case w.format == Env:
		value, err = envLiteral(name, value)
		if loss := envLoss(value); loss != "" {
			w.losses.add(loss, e.Key)
		}
	case w.format == Properties:
		value = propertiesLiteral(value, "")
	default:
		value = tomlLiteral(value)
	}
	w.values[name], w.bytes = value, w.bytes+len(name)+len(value)
	if !w.Importable() {
		return errTooLarge
	}
	return err
}

// heading returns the comment that begins a file for an application.
func heading(prefix string, revision int64) string {
	return fmt.Sprintf("# The keys with the prefix %+q at revision %d\n", prefix, revision)
}

// Finish writes the file.
func (w *SettingsWriter) Finish(revision int64) (err error) {
	b := bytes.NewBufferString(heading(w.prefix, revision))
	tables := map[string][]string{} // the lines after each header; only TOML has a header other than ""
	for _, name := range slices.Sorted(maps.Keys(w.values)) {
		header, start := "", name+"="
		switch w.format {
		case Properties:
			start = propertiesLiteral(name, " =:#!") + "="
		case TOML:
			header, start = w.tomlPlace(name)
		}
		tables[header] = append(tables[header], start+w.values[name]+"\n")
	}
	for _, header := range slices.Sorted(maps.Keys(tables)) {
		if header != "" {
			b.WriteString("\n[" + header + "]\n")
		}
		b.WriteString(strings.Join(tables[header], ""))
	}
	w.bytes, err = w.to.Write(b.Bytes())
	return err
}

// Importable reports whether the file is within the limits of Parse.
func (w *SettingsWriter) Importable() bool { return w.bytes <= BytesMax && len(w.values) <= KeysMax }

// Losses returns the keys that an application may misread.
func (w *SettingsWriter) Losses() Losses { return w.losses }

var (
	envWholeName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^` + composeName + `$`) })
	envPlain     = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[\w@%+=:,./-]*$`) })
	envQuoter    = strings.NewReplacer("\n", `\n`, "\r", `\r`, "\t", `\t`, `"`, `\"`, `\`, `\\`, `$`, `\$`)
)

// envLiteral quotes a value so that Docker Compose reads it exactly, and a shell that sources the file runs nothing.
func envLiteral(name, value string) (string, error) {
	escaped := envQuoter.Replace(value)
	switch {
	case strings.Contains(name, "/"):
		return "", errSlashInName
	case !envWholeName().MatchString(name):
		return "", fmt.Errorf("the name %s has a character other than letters, digits and _.-[]", shown(name))
	case strings.ContainsFunc(escaped, unicode.IsControl) || strings.Contains(value, byteOrderMark):
		return "", errors.New("the value has a control character")
	case envPlain().MatchString(value):
		return value, nil
	case prefersSingleQuotes(value):
		return "'" + value + "'", nil
	case strings.Contains(value, "`"):
		return "", errors.New("the value needs double quotes, in which a shell would run the text after its backtick")
	}
	return `"` + escaped + `"`, nil
}

// prefersSingleQuotes reports whether single quotes can hold a value, and more readers understand them than double quotes.
func prefersSingleQuotes(value string) bool {
	if strings.ContainsAny(value, "'\r") || strings.HasSuffix(value, `\`) {
		return false
	}
	_, continuation, multiline := strings.Cut(value, "\n")
	for line := range strings.Lines(continuation) {
		if assignedName(line) != "" { // an import would suspect a forgotten quote
			return false
		}
	}
	return !multiline || strings.ContainsAny(value, "\"\\$\t`")
}

// envLoss returns how common readers misread a result of envLiteral, or "". The only escape that they share is \n.
func envLoss(literal string) Loss {
	switch {
	case strings.HasSuffix(literal, `\"`):
		return envUnclosed
	case strings.HasPrefix(literal, `"`) && strings.Count(literal, `\`) > strings.Count(literal, `\n`):
		return envEscaped
	case strings.Contains(literal, "${") || strings.Contains(literal, `\\`):
		return envExpanded
	}
	return ""
}

// propertiesLiteral returns text in ASCII, which Java reads alike in every encoding. special lists further characters
// to escape.
func propertiesLiteral(text, special string) string {
	var b strings.Builder
	for i, r := range text {
		switch short := strings.IndexRune("\\\n\r\t", r); {
		case short >= 0:
			b.WriteString(`\` + `\nrt`[short:short+1])
		case strings.ContainsRune(special, r) || r == ' ' && i == 0 && len(text) > 1:
			b.WriteString(`\` + string(r))
		case r < ' ' || r > '~' || r == ' ' && i == len(text)-1, // editors remove a space at the end
			r == '[' && i == 0 && special != "": // the line would resemble a section header
			for _, unit := range utf16.AppendRune(nil, r) {
				fmt.Fprintf(&b, `\u%04x`, unit)
			}
		default:
			b.WriteRune(r)
		}
	}
	return b.String()
}

// tomlPlace returns the table of a name, and the start of its line. Each / opens a table, unless the name up to there
// also has a value or the tables are too deep. The rest of the name is then one quoted key.
func (w *SettingsWriter) tomlPlace(name string) (header, start string) {
	var path []string
	for rest := name; ; {
		part, after, nested := strings.Cut(rest, "/")
		if !nested || len(path) == depthMax/2 || w.values[name[:len(name)-len(after)-1]] != "" {
			return strings.Join(path, "."), tomlKey(rest) + " = "
		}
		path, rest = append(path, tomlKey(part)), after
	}
}

var tomlBareKey = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[\w-]+$`) })

func tomlKey(name string) string {
	if tomlBareKey().MatchString(name) {
		return name
	}
	return tomlLiteral(name)
}

// tomlLiteral returns a basic string of TOML 1.0.
func tomlLiteral(text string) string {
	var b strings.Builder
	for _, r := range text {
		switch short := strings.IndexRune("\"\\\n\r\t", r); {
		case short >= 0:
			b.WriteString(`\` + `"\nrt`[short:short+1])
		case unicode.IsPrint(r):
			b.WriteRune(r)
		default:
			fmt.Fprintf(&b, `\U%08x`, r)
		}
	}
	return `"` + b.String() + `"`
}
