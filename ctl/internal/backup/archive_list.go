package backup

import (
	"errors"
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/archive"
	"github.com/holdfast-db/holdfast/ctl/internal/archiveflag"
	"github.com/holdfast-db/holdfast/internal/cli"
)

func newArchiveList() *cobra.Command {
	return readsArchive(&cobra.Command{
		Use:   "list DIR",
		Short: "List the revisions and times that an archive can restore",
		Long: `List the spans of an archive, oldest first. Every revision and time within a span can be
restored. The command detects missing and truncated files; "archive verify" reads everything.`,
		Example: `  holdfast archive list /var/backups/archive`,
		Args:    cli.ExactArgs(1),
	}, func(a *archiveflag.Reader, out *cli.Printer, _ []string) error {
		if err := a.ReadHeaders(); err != nil {
			return err
		}
		err := a.Finish(a.Err())
		listing := listingOf(a.Archive)
		return errors.Join(err, out.Print(listing, "%s", listing.table()))
	})
}

type archiveListing struct {
	Spans  []listedSpan `json:"spans"`
	Gaps   []string     `json:"gaps"`
	Damage []string     `json:"damage"`
	// Warnings name the files that are probably missing, belong to a branch, or need a later release.
	Warnings []string `json:"warnings"`
}

type listedSpan struct {
	History      string       `json:"history"`
	Cluster      string       `json:"cluster_id"`
	Lineage      string       `json:"lineage_id"`
	FromRevision int64        `json:"from_revision"`
	ToRevision   int64        `json:"to_revision"`
	FromTime     archive.Time `json:"from_time"`
	ToTime       archive.Time `json:"to_time"`
	Bases        int          `json:"bases"`
	Bytes        int64        `json:"bytes"`
	CatchingUp   bool         `json:"catching_up,omitempty"` // ToRevision is a lower bound
	revisions    string
}

func listingOf(a *archive.Archive) archiveListing {
	l := archiveListing{[]listedSpan{}, append([]string{}, a.Gaps(archive.Filter{})...), append([]string{}, a.Damage()...), append([]string{}, a.Suspicions()...)}
	for _, s := range a.Spans() {
		bases, bytes := s.Size()
		l.Spans = append(l.Spans, listedSpan{s.History.ID, fmt.Sprintf("%x", s.From.Cluster), fmt.Sprintf("%x", s.From.Lineage),
			s.From.Revision, s.To.Revision, s.From.Received, s.To.Received, bases, bytes, s.OpenEnded(), s.Revisions()})
	}
	return l
}

func (l *archiveListing) table() string {
	var b strings.Builder
	table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "HISTORY\tCLUSTER\tREVISIONS\tFROM\tTO\tBASES\tSIZE")
	for _, s := range l.Spans {
		fmt.Fprintf(table, "%s\t%s\t%s\t%v\t%v\t%d\t%s\n", s.History, s.Cluster, s.revisions, s.FromTime, s.ToTime, s.Bases, cli.BytesText(s.Bytes))
	}
	table.Flush()
	for _, gap := range l.Gaps {
		fmt.Fprintln(&b, gap)
	}
	for _, warning := range l.Warnings {
		fmt.Fprintln(&b, "warning:", warning)
	}
	return b.String()
}
