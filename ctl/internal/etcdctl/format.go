// Package etcdctl has the output formats of etcdctl 3.7, its syntax of transactions, and its commands endpoint and defrag, so
// that runbooks work with either program. The help omits these commands,
// because status and health say more.
package etcdctl

import (
	"encoding/json"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/holdfast-db/holdfast/internal/cli"
)

// Output is a command's result in each format.
type Output struct {
	JSON           any
	Simple, Fields string
	Table          [][]string // the first row has the headings
}

// CheckFormat refuses a format that Print lacks.
func CheckFormat(format string) error {
	if slices.Contains([]string{"text", "simple", "table", "json", "fields"}, format) {
		return nil
	}
	return cli.ExitWith(cli.ExitUsage, fmt.Errorf("unknown output format %q: use simple, table, json or fields", format))
}

// Print writes the result in a format that has passed CheckFormat.
func (o Output) Print(w io.Writer, format string) error {
	w = cli.Escaped(w)
	text := o.Simple
	switch format {
	case "json":
		return json.NewEncoder(w).Encode(o.JSON)
	case "table":
		text = table(o.Table)
	case "fields":
		text = o.Fields
	}
	_, err := io.WriteString(w, text)
	return err
}

// table draws centered headings above right-aligned cells.
func table(rows [][]string) string {
	cells := make([][]string, len(rows))
	var rules []string
	for column, heading := range rows[0] {
		width := 0
		for _, row := range rows {
			width = max(width, utf8.RuneCountInString(row[column]))
		}
		rules = append(rules, strings.Repeat("─", width+2))
		for i, row := range rows {
			text := row[column]
			if i == 0 {
				text += strings.Repeat(" ", (width-len(heading)+1)/2)
			}
			cells[i] = append(cells[i], fmt.Sprintf(" %*s ", width, text))
		}
	}
	text := "┌" + strings.Join(rules, "┬") + "┐\n"
	for i, row := range cells {
		if i == 1 {
			text += "├" + strings.Join(rules, "┼") + "┤\n"
		}
		text += "│" + strings.Join(row, "│") + "│\n"
	}
	return text + "└" + strings.Join(rules, "┴") + "┘\n"
}

// Row returns values as the cells of a table, and as a line of the format "simple".
func Row(values ...any) (cells []string, line string) {
	for _, v := range values {
		cells = append(cells, cli.Visible(fmt.Sprint(v)))
	}
	return cells, strings.Join(cells, ", ") + "\n"
}

// Fields returns alternating names and values in the format "fields". A value of type []byte is quoted.
func Fields(pairs ...any) (text string) {
	for pair := range slices.Chunk(pairs, 2) {
		format := "%q : %v\n"
		if _, quoted := pair[1].([]byte); quoted {
			format = "%q : %q\n"
		}
		text += fmt.Sprintf(format, pair...)
	}
	return text
}

// HeaderFields returns a response's header in the format "fields".
func HeaderFields(h *pb.ResponseHeader) string {
	return Fields("ClusterID", h.GetClusterId(), "MemberID", h.GetMemberId(), "Revision", h.GetRevision(), "RaftTerm", h.GetRaftTerm())
}

// Size rounds a number of bytes as etcdctl does: 20 kB, 2.1 GB.
func Size(bytes int64) string {
	value, units, decimals := float64(bytes), []string{"B", "kB", "MB", "GB", "TB", "PB", "EB"}, 0
	for value >= 1000 {
		value, units = value/1000, units[1:]
	}
	if value = math.Round(value*10) / 10; value < 10 && bytes >= 10 {
		decimals = 1
	}
	return fmt.Sprintf("%.*f %s", decimals, value, units[0])
}
