package backup

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/archive"
	"github.com/holdfast-db/holdfast/ctl/internal/archiveflag"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/fileformat"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/mvcc"
)

// auditLog is the command "archive log".
type auditLog struct {
	filter       archive.Filter
	prefix, user string
	operations   []string

	history string // of the last printed change
}

func newArchiveLog() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "log DIR",
		Short: "List who changed what, and when",
		Long: `List the time, user, operation and keys of each change in an archive, oldest first. Refused
and duplicate commands, and commands without an effect, are not listed. The log never shows a
value, password, password hash or token. Users are known only while authentication is enabled.

A change happened within the second before its time. A change that the follower fetched later
has an interval, EARLIEST..LATEST. With -o json, each change is one line, with all its keys.`,
		Example: `  holdfast archive log /var/backups/archive --prefix /app/ --operation delete
  holdfast archive log /var/backups/archive --user alice --since "7d ago" -o json`,
		Args: cli.ExactArgs(1),
	}
	var l auditLog
	flags := cmd.Flags()
	flags.StringVar(&l.filter.Key, "key", "", "only the changes of this key")
	flags.StringVar(&l.prefix, "prefix", "", "only the changes of keys with this prefix")
	flags.StringVar(&l.user, "user", "", "only this user's changes")
	flags.StringSliceVar(&l.operations, "operation", nil, "only these operations; put and delete also match any other operation that puts or deletes a key")
	flags.Var((*archiveflag.Time)(&l.filter.Since), "since", "only the changes that may be at or after this time: "+archiveflag.TimeForms)
	flags.Var((*archiveflag.Time)(&l.filter.Until), "until", "only the changes that may be at or before this time")
	flags.Var((*archiveflag.Revision)(&l.filter.FromRevision), "from-revision", "omit the changes before this revision")
	flags.Var((*archiveflag.Revision)(&l.filter.ToRevision), "to-revision", "omit the changes after this revision")
	archiveflag.BindHistory(cmd, &l.filter.History)
	return readsArchive(cmd, l.run)
}

func (l *auditLog) check() error {
	for _, operation := range l.operations {
		if !slices.Contains(archive.Operations, operation) {
			return fmt.Errorf("unknown --operation %q: choose from %s", operation, strings.Join(archive.Operations, ", "))
		}
	}
	switch f := &l.filter; {
	case f.Key != "" && l.prefix != "":
		return errors.New("both --key and --prefix are given: pass only one of them")
	case f.Until != 0 && f.Until < f.Since, f.ToRevision != 0 && f.ToRevision < f.FromRevision:
		return errors.New("the range of times or revisions ends before it begins: swap the two values")
	}
	return nil
}

func (l *auditLog) run(a *archiveflag.Reader, out *cli.Printer, _ []string) error {
	if err := l.check(); err != nil {
		return cli.ExitWith(cli.ExitUsage, err)
	}
	l.filter.Key, l.filter.Prefix = cmp.Or(l.prefix, l.filter.Key), l.prefix != ""
	buffer := bufio.NewWriter(out.W)
	if !cli.IsTerminal(out.W) {
		out.W = buffer
	}
	err := a.Archive.Changes(l.filter, func(c *archive.Change) error {
		if !l.matches(c) {
			return nil
		}
		a.ClearProgress()
		if out.JSON {
			return writeChangeJSON(cli.Escaped(out.W), c)
		}
		return out.Print(nil, "%s%s", l.heading(c, len(a.Histories) > 1), changeLine(c))
	})
	if err = cmp.Or(err, buffer.Flush()); err != nil {
		return err
	}
	a.PrintWarnings(a.Omissions(l.filter)...)
	if l.history == "" && !out.JSON {
		a.PrintWarnings("no change matches")
	}
	a.PrintPeriod(l.filter)
	return a.Err()
}

func (l *auditLog) matches(c *archive.Change) bool {
	return (l.user == "" || c.User == l.user) && (len(l.operations) == 0 || slices.Contains(l.operations, c.Operation) ||
		c.Puts > 0 && slices.Contains(l.operations, "put") || c.Deletes > 0 && slices.Contains(l.operations, "delete"))
}

func eventType(kv mvcc.KeyValue) string {
	if kv.Version == 0 {
		return "delete"
	}
	return "put"
}

// auditColumns has fixed widths, because the lines are printed while the archive is replayed.
const auditColumns = "%-24v  %-13v  %-10s  %-13s  %s\n"

// heading returns the lines before the first change of a history.
func (l *auditLog) heading(c *archive.Change, several bool) (text string) {
	if l.history == c.History {
		return ""
	}
	l.history = c.History
	if several {
		text = "History " + c.History + ":\n"
	}
	return text + fmt.Sprintf(auditColumns, "TIME", "REVISION", "USER", "OPERATION", "SUBJECT")
}

// auditKeysMax is the number of keys that a line of text names.
const auditKeysMax = 8

func changeLine(c *archive.Change) string {
	var subjects []string
	if c.Detail != "" {
		subjects = append(subjects, c.Detail)
	}
	for i, kv := range c.Keys {
		if i == auditKeysMax {
			break
		}
		subject := changeset.Text(string(kv.Key))
		if eventType(kv) != c.Operation {
			subject = eventType(kv) + " " + subject
		}
		subjects = append(subjects, subject)
	}
	if more := c.KeyCount() - auditKeysMax; more > 0 {
		subjects = append(subjects, fmt.Sprintf("and %d more", more))
	}
	return fmt.Sprintf(auditColumns, c.Time, c.Revision, changeset.UserText(c.User), c.Operation, strings.Join(subjects, ", "))
}

// writeChangeJSON writes one line. It streams the keys, because one change can have millions.
func writeChangeJSON(w io.Writer, c *archive.Change) error {
	user, exact := fileformat.UserJSON(c.User)
	head, err := json.Marshal(struct {
		archive.Point
		User      json.RawMessage `json:"user"`
		ExactUser []byte          `json:"user_base64,omitempty"`
		Operation string          `json:"operation"`
		Detail    string          `json:"detail,omitempty"`
	}{c.Point, user, exact, c.Operation, c.Detail})
	if err != nil {
		return err
	}
	if _, err := fmt.Fprintf(w, `%s,"keys":[`, head[:len(head)-1]); err != nil {
		return err
	}
	separator := ""
	for _, kv := range c.Keys {
		name, key := fileformat.JSONField("key", string(kv.Key))
		if _, err := fmt.Fprintf(w, `%s{"%s":%s,"type":"%s"}`, separator, name, key, eventType(kv)); err != nil {
			return err
		}
		separator = ","
	}
	_, err = io.WriteString(w, "]}\n")
	return err
}
