package fileformat

import (
	"bufio"
	"encoding/base64"
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
)

// Writer writes an export, one entry at a time. The output has no control character but newline.
type Writer struct {
	w     *bufio.Writer
	yaml  bool
	keys  int
	bytes int
}

// NewWriter starts an export of a prefix, as YAML or else as JSON.
func NewWriter(to io.Writer, yaml bool, prefix string) *Writer {
	w := &Writer{w: bufio.NewWriter(to), yaml: yaml}
	if yaml {
		w.printf("%s: 1\n%s\nkeys:", exportMark, w.field("prefix", prefix))
	} else {
		w.printf("{\n  %q: 1,\n  %s,\n  \"keys\": [", exportMark, w.field("prefix", prefix))
	}
	return w
}

// printf returns the first error of any write so far.
func (w *Writer) printf(format string, args ...any) error {
	n, err := fmt.Fprintf(w.w, format, args...)
	w.bytes += n
	return err
}

// Add writes one entry.
func (w *Writer) Add(e changeset.Entry) error {
	fields := []string{w.field("key", e.Key), w.field("value", e.Value)}
	if e.Lease != 0 {
		fields = append(fields, w.field("lease", strconv.FormatInt(e.Lease, 16)))
	}
	w.keys++
	switch {
	case w.yaml:
		return w.printf("\n  - %s", strings.Join(fields, "\n    "))
	case w.keys > 1:
		return w.printf(",\n    {%s}", strings.Join(fields, ", "))
	}
	return w.printf("\n    {%s}", strings.Join(fields, ", "))
}

// Finish completes the export. Parse refuses an export that was not finished.
func (w *Writer) Finish(revision int64) error {
	switch {
	case !w.yaml:
		w.printf("\n  ],\n  \"revision\": %d\n}\n", revision)
	case w.keys == 0:
		w.printf(" []\nrevision: %d\n", revision)
	default:
		w.printf("\nrevision: %d\n", revision)
	}
	return w.w.Flush()
}

// Importable reports whether the export is within the limits of Parse.
func (w *Writer) Importable() bool { return w.bytes <= BytesMax && w.keys <= KeysMax }

func (w *Writer) field(name, s string) string {
	if !w.yaml {
		name, value := JSONField(name, s)
		return `"` + name + `": ` + value
	}
	if !changeset.IsText(s) {
		return name + binarySuffix + `: "` + base64.StdEncoding.EncodeToString([]byte(s)) + `"`
	}
	if block, ok := literalBlock(s); ok && name == "value" {
		return name + ": " + block
	}
	return name + ": " + strconv.Quote(s) // for valid UTF-8, Go's escapes are a subset of YAML's
}

// literalBlock formats text of several lines as a YAML block, if YAML and editors preserve that form exactly.
func literalBlock(s string) (string, bool) {
	body, ended := strings.CutSuffix(s, "\n")
	if !strings.Contains(body, "\n") || strings.TrimSpace(body) != body {
		return "", false
	}
	var b strings.Builder
	b.WriteString("|")
	if !ended {
		b.WriteString("-")
	}
	for line := range strings.SplitSeq(body, "\n") {
		if !changeset.Printable(line) || strings.HasSuffix(line, " ") {
			return "", false
		}
		b.WriteString("\n")
		if line != "" {
			b.WriteString("      " + line)
		}
	}
	return b.String(), true
}

// JSONField returns the name and the JSON string of a field that holds s exactly. Unlike encoding/json, it escapes
// every unprintable character, and it uses base64 and another name for binary data.
func JSONField(name, s string) (field, value string) {
	if !changeset.IsText(s) {
		return name + binarySuffix, `"` + base64.StdEncoding.EncodeToString([]byte(s)) + `"`
	}
	var b strings.Builder
	b.WriteByte('"')
	for _, r := range s {
		switch short := strings.IndexRune("\"\\\n\r\t", r); {
		case short >= 0:
			b.WriteString(`\` + `"\nrt`[short:short+1])
		case unicode.IsPrint(r):
			b.WriteRune(r)
		default:
			for _, unit := range utf16.AppendRune(nil, r) {
				fmt.Fprintf(&b, `\u%04x`, unit)
			}
		}
	}
	b.WriteByte('"')
	return name, b.String()
}

// Losses returns nil, because the format holds every key exactly.
func (w *Writer) Losses() Losses { return nil }
