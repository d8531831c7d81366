package diagnose

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/safeguard"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/health/diagnosis"
)

const duHelp = `Show what fills the quota: the keys, live bytes and history of each child of PREFIX, the
largest keys, and the keys with the most versions. History is the older versions and the
deletions, which a compaction frees. As in the quota, a version counts its key, its value
and 64 bytes.

One member scans its own data, so the command works under the alarm NOSPACE and without a
quorum. It needs the root role if authentication is enabled, and never shows values.`

func newDu() *cobra.Command {
	var f conn.ClientFlags
	var q diagnosis.UsageRequest
	var separator string
	cmd := &cobra.Command{
		Use:   "du [PREFIX]",
		Short: "Show which keys fill the quota, and what a compaction would free",
		Long:  duHelp,
		Example: `  holdfast du
  holdfast du /registry/ --depth 2 --limit 30`,
		Args: cobra.MaximumNArgs(1),
	}
	f.Bind(cmd)
	cmd.Flags().IntVar(&q.Depth, "depth", 1, "levels below PREFIX that a child includes")
	cmd.Flags().StringVar(&separator, "separator", "/", "text between the levels of a key")
	cmd.Flags().IntVar(&q.Limit, "limit", 10, "rows of each table")
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		q.Prefix, q.Separator = []byte(strings.Join(args, "")), []byte(separator)
		out, cluster, err := prepare(cmd, &f, q.Validate())
		if err != nil {
			return err
		}
		progress := cli.NewStatusLine(cmd.ErrOrStderr())
		usage, err := cluster.Usage(cli.CommandContext(cmd), &q, func(u *diagnosis.Usage) {
			if u.KeysToRead == 0 {
				progress.Show("waiting for the member to finish another scan or a long command", false)
			} else {
				progress.Show(fmt.Sprintf("read %d of %d keys", u.Total.Keys, u.KeysToRead), false)
			}
		})
		progress.Clear()
		if err != nil {
			return err
		}
		return out.Print(usage, "%s", usageText(usage, safeguard.CommandLine(cmd, &f.Flags, "compaction --keep 0", nil, nil)))
	})
	return cmd
}

func usageText(u *diagnosis.Usage, compaction string) string {
	var page report
	fmt.Fprintf(&page, "%s at revision %d uses %s", visible(u.Member), u.Revision, cli.BytesText(u.UsedBytes))
	if u.QuotaBytes > 0 {
		fmt.Fprintf(&page, " of its quota of %s (%d%%)", cli.BytesText(u.QuotaBytes), 100*u.UsedBytes/u.QuotaBytes)
	}
	page.WriteByte('\n')
	if !u.HasLeader {
		page.WriteString("the member has no leader, so its data may be outdated\n")
	}
	writeTable(&page, "PREFIX OR KEY|KEYS|VERSIONS|LIVE|HISTORY|SIZE|SHARE", childRows(u))
	var largest, versions [][]string
	for _, k := range u.Largest {
		largest = append(largest, []string{keyText(k.Key), cli.BytesText(k.LiveBytes)})
	}
	for _, k := range u.MostVersions {
		versions = append(versions, []string{keyText(k.Key), fmt.Sprint(k.Versions), cli.BytesText(k.HistoryBytes)})
	}
	writeTable(&page, "LARGEST KEYS|LIVE", largest)
	writeTable(&page, "MOST VERSIONS|VERSIONS|HISTORY", versions)
	switch {
	case u.Total.Versions == 0:
		page.WriteString("\nno key has this prefix\n")
	case u.Total.HistoryBytes == 0:
		page.WriteString("\nthese keys have no history, so a compaction would free none of their bytes\n")
	default:
		fmt.Fprintf(&page, "\na compaction would free %s of these keys, and discard the history of all keys: %s\n",
			cli.BytesText(u.Total.HistoryBytes), compaction)
	}
	return page.String()
}

// childRows returns rows whose sizes add up to the bytes that the quota counts.
func childRows(u *diagnosis.Usage) (rows [][]string) {
	add := func(name string, s diagnosis.Size, bytes int64) {
		if bytes > 0 {
			share := float64(bytes) / float64(max(u.UsedBytes, bytes))
			rows = append(rows, []string{name, number(float64(s.Keys)), number(float64(s.Versions)), size(float64(s.LiveBytes)), size(float64(s.HistoryBytes)),
				cli.BytesText(bytes), strings.TrimRight(fmt.Sprintf("%3.0f%% %s", 100*share, strings.Repeat("█", int(20*share+0.5))), " ")})
		}
	}
	for _, child := range u.Children {
		add(keyText(child.Key), child.Size, child.Bytes())
	}
	add(fmt.Sprintf("(%d more)", u.OtherChildren), u.Others, u.Others.Bytes())
	add("(outside the prefix)", diagnosis.Size{}, u.OutsideBytes)
	add("("+cli.Plural(u.Leases, "lease")+")", diagnosis.Size{}, u.LeaseBytes)
	return rows
}
