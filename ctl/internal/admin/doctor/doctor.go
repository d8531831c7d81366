// Package doctor implements "holdfast doctor", which examines a machine, the settings of a member, and its cluster.
package doctor

import (
	"cmp"
	"context"
	"crypto/x509"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/admin/status"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/server"
)

const doctorHelp = `Diagnose this machine, a member's settings and the member's cluster. The checks cover invalid
settings; a slow, nearly full or unprotected disk; expiring certificates, and TLS files with
which a restart would fail; insufficient memory; unreachable peer ports; clock skew; mixed
versions; a nearly exhausted quota; settings that are dangerous after a disk is lost;
set-aside data; and everything that "holdfast status" reports. Each finding comes with the
next step. The command also shows how much each member writes to its disk per day.

Run the command on the member's machine as the member's user, whether or not the member is
running. It reads the settings from --config-file, ETCD_* variables and the flags after "--",
and connects with the member's certificates unless --endpoints or --context is given. To measure
fsync latency, it writes a small temporary file in the WAL directory. Without any member settings
and without ./default.etcd, as on a workstation, the command examines no settings or disk.

At a terminal, or with --links, standard error gets the round trip and the resets of each link
between members. It also gets notices about a distant leader, a link that keeps resetting,
settings that differ between members, and a member that is near its connection limit. With
2>&1, the text has those notices too.

The exit code is 1 if there is a problem or a warning. A notice is advice only.`

// finding is the result of one check.
type finding struct {
	Level  string      `json:"level"` // ok, notice, warning or problem
	About  string      `json:"about"`
	Found  string      `json:"found"`
	Do     string      `json:"do,omitempty"` // the next step, unless all is well
	Reason reason.Code `json:"reason,omitempty"`
}

const (
	levelOK      = "ok"
	levelNotice  = "notice"
	levelWarning = "warning"
	levelProblem = "problem"
)

// NewCommand returns the command doctor.
func NewCommand() *cobra.Command {
	var f status.MemberFlags
	cmd := &cobra.Command{
		Use:   "doctor [flags] [-- MEMBER FLAGS]",
		Short: "Diagnose a member's machine, settings and cluster",
		Long:  doctorHelp,
		Example: `  sudo -u holdfast holdfast doctor --config-file /etc/holdfast/holdfast.yaml
  holdfast doctor -- --name n1 --data-dir /var/lib/holdfast`,
		Args: cobra.ArbitraryArgs,
	}
	f.Bind(cmd)
	links := cmd.Flags().Bool("links", false, "print the links and the notices about the cluster, even if standard error is no terminal")
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		out, err := cli.NewPrinter(cmd.OutOrStdout(), f.Output)
		if err != nil {
			return err
		}
		set, err := f.Settings(cmd, args)
		if err != nil {
			return err
		}
		d := &doctor{cmd: cmd, flags: &f.ClientFlags, config: set.Config, defaults: hasDefaults(set), out: out, notes: cmd.ErrOrStderr()}
		if !*links {
			d.notes = status.NotesWriter(out, d.notes)
		}
		d.showLinks = *links || cli.IsTerminal(d.notes)
		d.examine(cmd.Context())
		return d.finish()
	})
	return cmd
}

// doctor makes the checks and prints their findings, as text without waiting for the last check.
type doctor struct {
	cmd      *cobra.Command
	flags    *conn.ClientFlags
	config   server.Config
	defaults bool // no flag, variable or file has changed config
	// workstation is true if the survey has found no member on this machine, and the settings describe none.
	workstation bool
	out         *cli.Printer
	notes       io.Writer // see status.NotesWriter
	// showLinks adds the links' measurements to the notes. A script's healthy cluster has no notes unless the script asks.
	showLinks bool
	found     []finding
	rows      []status.Row // of the cluster
	pages     []MetricsPage
	doubts    []doubt

	bundles []bundle
	inUse   []*x509.Certificate // the chains of the checked files, and of this command's connections
}

func (d *doctor) examine(ctx context.Context) {
	d.checkMachine()
	later := d.withhold(func() { // checkMemory needs the member's metrics
		d.checkCertificates()
		d.checkCluster(ctx)
	})
	d.checkMemory()
	for _, f := range later {
		d.record(f)
	}
	d.reportBundles()
	d.reportDoubts()
	d.checkWriteVolume()
	d.checkRecovery()
	d.writeNotes()
}

func (d *doctor) add(level, about, found, do string) {
	d.addCoded(level, about, reason.Condition{Text: found}, do)
}

func (d *doctor) addCoded(level, about string, c reason.Condition, do string) {
	d.record(finding{level, about, cli.Visible(c.Text), do, c.Code})
}

// withhold returns the findings of checks, and neither keeps nor prints them.
func (d *doctor) withhold(checks func()) []finding {
	out, first := d.out, len(d.found)
	d.out = &cli.Printer{W: io.Discard}
	checks()
	withheld := slices.Clone(d.found[first:])
	d.out = out
	d.found = d.found[:first]
	return withheld
}

func (d *doctor) record(f finding) {
	d.found = append(d.found, f)
	if !d.out.JSON {
		writeFinding(d.out.W, f)
	}
}

func writeFinding(w io.Writer, f finding) {
	fmt.Fprintf(w, "%-8s %-13s %s\n", f.Level, f.About, f.Found)
	if f.Do != "" {
		fmt.Fprintf(w, "%-22s → %s\n", "", cli.Indented(f.Do, 25))
	}
}

func (d *doctor) finish() error {
	if d.out.JSON {
		if err := d.out.Print(d.found, ""); err != nil {
			return err
		}
	}
	open := 0
	for _, f := range d.found {
		if f.Level == levelWarning || f.Level == levelProblem {
			open++
		}
	}
	if open == 0 {
		return nil
	}
	return cli.ExitWith(cli.ExitNo, fmt.Errorf("%s to review", cli.Plural(uint64(open), "finding")))
}

func (d *doctor) checkSettings() {
	if err := d.config.Check(); err != nil {
		d.add(levelProblem, "settings", err.Error(), "correct the settings: the member can't start with them")
		return
	}
	d.add(levelOK, "settings", "the settings are valid", "")
	d.reportSettingsWarnings()
}

func (d *doctor) reportSettingsWarnings() {
	for _, warning := range d.config.Warnings {
		d.add(levelNotice, "settings", warning, "")
	}
}

// dataDir returns the member's data directory.
func (d *doctor) dataDir() string { return cmp.Or(d.config.DataDir, d.config.Name+".etcd") }

// urlsOf splits a list, without empty ones.
func urlsOf(list string) []string {
	return slices.DeleteFunc(strings.Split(list, ","), func(u string) bool { return u == "" })
}
