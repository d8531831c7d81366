package backup

import (
	"cmp"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/advice"
	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/server/offline"
	"github.com/holdfast-db/holdfast/server/offline/setaside"
	"github.com/holdfast-db/holdfast/wal"
)

func newCheck() *cobra.Command {
	var walDir, output string
	cmd := &cobra.Command{
		Use:   "check DIR",
		Short: "Verify a stopped member's data; report damage and the next step",
		Long: `Verify all of a stopped member's data: the WAL, the snapshots and other files. The command
reports which member owns the data, the last revision, any damage, whether the member can
start, and the next step. It modifies nothing and works on a read-only mount.

DIR is the member's data directory, or set-aside data such as DIR/member/set-aside/1, which can be
read while the member runs. The exit code is 65 if anything is damaged, even if the member
can repair the damage, or if the start would be refused. It is 74 if data can't be read because
of I/O errors; such data may be intact, so check the disk first.`,
		Example: `  holdfast check /var/lib/holdfast
  holdfast check -o json /var/lib/holdfast`,
		Args: cli.ExactArgs(1),
	}
	cmd.Flags().StringVar(&walDir, "wal-dir", "", "the member's --wal-dir, if set")
	cmd.Flags().StringVarP(&output, "output", "o", "text", "output format: text or json")
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		p, err := cli.NewPrinter(cmd.OutOrStdout(), output)
		if err != nil {
			return err
		}
		dirs, err := offline.FindData(args[0], walDir)
		if err != nil {
			return walError(err)
		}
		c, err := offline.CheckData(dirs)
		if err != nil {
			return walError(err)
		}
		warnOfLaterStart(cmd, c.LaterStart)
		noteCatchUp(cmd.ErrOrStderr(), &c)
		return printCheck(p, &c)
	})
	return cmd
}

// stepLabels matches the left column of the text output.
var stepLabels = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?m)^[a-z]* {2,}`) })

// printCheck returns the error with which the command exits.
func printCheck(p *cli.Printer, c *offline.DataCheck) error {
	var next strings.Builder
	writeNext(&next, c)
	steps := next.String()
	if len(c.ReadErrors) > 0 && (c.Reason != "" || len(c.Missing) > 0) {
		steps = afterDiskCheck(steps)
	}
	report := struct {
		*offline.DataCheck
		Next string `json:"next"`
	}{c, stepLabels().ReplaceAllString(strings.TrimSpace(steps), "")}
	switch err := p.Print(report, "%s%s", dataCheckText(c), steps); {
	case err == nil && !c.Damaged() && c.FolderRefused():
		return cli.ExitWith(cli.ExitData, fmt.Errorf("the member won't start with %s", c.DataDir))
	case err != nil || !c.Damaged():
		return err
	case len(c.ReadErrors) > 0:
		return cli.ExitWith(cli.ExitDisk, fmt.Errorf("%s: %w", c.DataDir, disk.ErrUnreadable))
	}
	return cli.ExitWith(cli.ExitData, fmt.Errorf("%s is damaged", c.DataDir))
}

// afterDiskCheck makes the steps conditional on read errors that persist.
func afterDiskCheck(steps string) string {
	return `next       check the disk (kernel log, cables, the volume's attachment, file permissions), then repeat
           this command; accept no loss before that
then       only if the errors persist: ` + strings.TrimPrefix(steps, "next       ")
}

// dataCheckText describes the data and the verdict.
func dataCheckText(c *offline.DataCheck) string {
	var b strings.Builder
	line := func(what, format string, args ...any) {
		fmt.Fprintf(&b, "%-10s "+format+"\n", append([]any{what}, args...)...)
	}
	for _, failed := range c.ReadErrors {
		line("I/O error", "%s", failed)
	}
	who := "the only member"
	if c.Members > 1 {
		who = fmt.Sprintf("one of %d members", c.Members)
	}
	line("member", "%s (%s), %s of cluster %s%s", cmp.Or(c.Name, "no name yet"), c.Member, who, c.Cluster, startsText(c.Starts))
	line("lineage", "%s", lineageText(c.Lineage))
	line("data", "up to revision %d (%d certainly committed), %s; entry %d of term %d", c.Revision, c.Committed, cli.Plural(c.Keys, "key"), c.Index, c.Term)
	for _, m := range c.Missing {
		line("", "missing: %s", m)
	}
	writeLogCheck(line, c)
	for _, s := range c.Snapshots {
		line("snapshot", "%s (%s, up to entry %d): %s", s.File, cli.BytesText(s.Bytes), s.Index, cmp.Or(s.Damage, "intact"))
	}
	for _, beside := range c.Beside {
		line("other", "%s: %s", beside.Path, beside.What)
	}
	line("verdict", "%s", verdictText(c))
	return b.String()
}

func lineageText(id string) string {
	if id == "0" {
		return "none"
	}
	return id
}

// startsText is empty where nobody knows: the superblock is lost.
func startsText(n uint64) string {
	if n == 0 {
		return ""
	}
	return "; started " + cli.Plural(n, "time")
}

func writeLogCheck(line func(string, string, ...any), c *offline.DataCheck) {
	log, state := &c.Log, "intact"
	switch {
	case len(log.Lost) > 0 && len(c.ReadErrors) > 0:
		state = "partly unreadable"
	case len(log.Lost) > 0:
		state = "damaged"
	}
	line("wal", "entries %d to %d in %s: %s", log.First, log.Last, cli.Plural(uint64(log.Segments), "segment"), state)
	for _, d := range log.Lost {
		line("", "%s at byte %d: %s %s", d.File, d.Offset, entriesText(d.First, d.Last), d.What)
	}
	for _, d := range log.Other {
		line("", "%s at byte %d: %s", d.File, d.Offset, d.What)
	}
	if log.Torn != "" {
		line("", "%s: a write in progress when the machine stopped; it was never acknowledged", log.Torn)
	}
}

func entriesText(first, last uint64) string {
	if first == last {
		return fmt.Sprintf("entry %d", first)
	}
	return fmt.Sprintf("entries %d to %d", first, last)
}

func verdictText(c *offline.DataCheck) string {
	if c.SetAside != "" {
		return strings.TrimSuffix("set-aside data, which the member no longer uses; "+c.Reason, "; ")
	}
	if c.FolderNotice != "" {
		return strings.TrimSuffix("the member won't start with this data; "+c.Reason, "; ")
	}
	if c.Superseded {
		return "the member won't serve: it is superseded by a cluster with another history"
	}
	if len(c.ReadErrors) > 0 && c.Reason == "" {
		return "the member can start, but the disk returned I/O errors; check the disk's health"
	}
	switch c.Verdict {
	case offline.DataStarts:
		return "the member can start; nothing is damaged"
	case offline.DataMends:
		return "the member can start and repairs the damage automatically; check the disk's health"
	case offline.DataNeedsCluster:
		return "the member needs its peers: " + c.Reason
	}
	return "the member can't start: " + c.Reason
}

// writeNext prints the commands to type next.
func writeNext(w io.Writer, c *offline.DataCheck) {
	dir := memberDirs{c.DataDir, c.WALDir}.args("")
	switch {
	case c.SetAside != "":
		fmt.Fprintf(w, `next       if the cluster may lack some of this data, save it as a snapshot file:
             holdfast salvage %s FILE
           otherwise delete it:
             holdfast set-aside delete %s %s
`, dir, memberDirs{setAsideRoot(c.DataDir), setAsideRoot(c.WALDir)}.args(""), c.SetAside)
		return
	case c.FolderNotice != "":
		fmt.Fprintf(w, "next       %s\n", c.FolderNotice)
		return
	case c.Superseded:
		fmt.Fprintf(w, "next       %s\n", cli.Indented(advice.For(reason.Superseded)+"\nDIR is "+dir, 11))
		return
	case len(c.Snapshots) == 0 && c.Log.First > 1:
		fmt.Fprintf(w, "first      %s has no snapshot at all: check that it is the member's --data-dir, and that its volume is mounted\n", c.DataDir)
	}
	if c.OutdatedWAL {
		writeOtherWAL(w, c, dir)
		return
	}
	writeRepair(w, c, dir)
}

// setAsideRoot returns the member's directory that contains set-aside data, or "" for "".
func setAsideRoot(dir string) string {
	if dir == "" {
		return ""
	}
	if absolute, err := filepath.Abs(dir); err == nil {
		dir = absolute
	}
	root, _ := setaside.Split(dir)
	return root
}

// writeRepair prints the next step for the verdict. dir names the member's directories for a shell.
func writeRepair(w io.Writer, c *offline.DataCheck, dir string) {
	switch c.Verdict {
	case offline.DataStarts, offline.DataMends:
		first := ""
		if free, ok := platform.FreeBytes(offline.DataDirs{Data: c.DataDir, Log: c.WALDir}.Place().WAL); ok && free < wal.SegmentBytesMin {
			first = fmt.Sprintf("free space on its disk, which has %s left; then ", cli.BytesText(free))
		}
		fmt.Fprintf(w, "next       %sstart the member as before\n", first)
	case offline.DataNeedsCluster:
		help := "if a quorum of the other members still has its data, the member rejoins"
		if c.Repairable {
			help = "if any running peer has the missing data, the member repairs itself"
		}
		fmt.Fprintf(w, `next       start the member as before: %s
           if not, stop all members, and compare the disks of this lineage:
             holdfast recover --plan %s
           continue from the disk with the highest term, and then the highest entry; if that is this disk:
             %s
           start that member; on the others, run this command, and start them:
             holdfast recover --set-aside %[2]s
`, help, dir, recoverCommand(c, dir))
	case offline.DataNeedsOperator:
		if c.Index == 0 && c.Log.First > 1 {
			fmt.Fprintln(w, "next       no key can be read without a snapshot; restore your last backup: holdfast restore --help")
			return
		}
		fmt.Fprintf(w, `next       compare the remaining data, up to revision %d, with your last backup; to continue with this data:
             %s
           or save it as a snapshot file:
             holdfast salvage %s FILE
`, c.Revision, recoverCommand(c, dir), dir)
	}
}

// recoverCommand returns the command that continues from the checked data.
func recoverCommand(c *offline.DataCheck, dir string) string {
	if len(c.Missing) > 0 {
		return "holdfast recover --accept-loss " + dir
	}
	return "holdfast recover " + dir
}
