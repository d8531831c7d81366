package status

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/health/reason"
)

const statusHelp = `Show the role, state and progress of the given endpoints and of every member of their
cluster. Below the table, each problem is listed with its cause and the next step. RELEASE is
"-" for a member that doesn't report it, such as etcd.

FSYNC is the p99 latency of the member's WAL syncs in the last five minutes, and COMMIT that of
its clients' writes, from the proposal to the result. Both are "-" without such writes, and for
etcd and release 0.11. A notice names each slow disk.

In a terminal that is narrower than the table, the rows are sorted by name, and columns are
omitted, first those on which all members agree. --wide and a pipe get all columns.

The exit code is 69 if a member doesn't respond, has no leader or can't complete a
linearizable read within --timeout, if an alarm is active, if disks are swapped, or if the
endpoints belong to different clusters, lineages or leaders. Notices, such as a quota that
is 80% full or a certificate that expires, don't change the exit code; in a script, check for
them with "holdfast doctor".

The links between members are listed if any is one-way, relayed or down. Such a link is a
warning, and doesn't change the exit code either. Nor do the lines about the last change of
leader, with its reason, and about members whose processes were paused in the last day.
Those lines go to standard error, but only at a terminal or with 2>&1; with -o json, they are
fields of the members. In the same cases, standard error also gets a note about a member that is
near its connection limit, and about a format that can be raised. A note lists the members'
--leader-priority only at a terminal.

The command needs no quorum. If no member can list the others, or login is impossible, the
table shows only the given endpoints, so pass all of them.

On a member's machine, --config-file takes the endpoints and the certificates from the member's
settings, unless --endpoints or --context is given.

--watch refreshes the table every two seconds, or at the given interval (--watch=10s).`

// NewCommand returns the command status.
func NewCommand() *cobra.Command {
	var f MemberFlags
	var every time.Duration
	var wide bool
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the state of all members, and the next step for each problem",
		Long:  statusHelp,
		Example: `  holdfast status
  holdfast status --watch
  holdfast status --endpoints 10.0.0.1:2379 -o json`,
		Args: cobra.NoArgs,
	}
	f.Bind(cmd)
	cmd.Flags().DurationVar(&every, "watch", 0, "refresh at this interval until Ctrl-C")
	cmd.Flags().Lookup("watch").NoOptDefVal = "2s"
	cmd.Flags().BoolVar(&wide, "wide", false, "show all columns, even in a narrow terminal")
	cmd.RunE = cli.Run(func(cmd *cobra.Command, _ []string) error {
		out, err := cli.NewPrinter(cmd.OutOrStdout(), f.Output)
		if err != nil {
			return err
		}
		if err := f.useConfigFile(cmd); err != nil {
			return err
		}
		f.KeepAllEndpoints()
		config, err := f.Config(cmd.Context())
		if err != nil {
			return err
		}
		view := &statusView{cmd: cmd, flags: &f.ClientFlags, config: config, out: out, notes: NotesWriter(out, cmd.ErrOrStderr()), color: cli.WantColor(out.W)}
		if !wide {
			view.screen = out.W
		}
		if every <= 0 {
			return view.show(cmd.Context())
		}
		ctx, stop := cli.UntilSignal(cmd.Context())
		defer stop()
		return view.watch(ctx, every)
	})
	return cmd
}

// statusView shows the members once or many times.
type statusView struct {
	cmd     *cobra.Command
	flags   *conn.ClientFlags
	config  clientv3.Config
	out     *cli.Printer
	notes   io.Writer // for past events, which a script would mistake for rows
	color   bool
	screen  io.Writer // whose current width the table must fit, or nil
	session *conn.Session
	members []*pb.Member // of the last list
}

// show prints the state once. The error summarizes the problems.
func (v *statusView) show(ctx context.Context) error {
	rows, err := v.collect(ctx)
	if ctx.Err() != nil {
		return err
	}
	return errors.Join(v.print(rows), err)
}

// collect surveys the members. The error summarizes the problems.
func (v *statusView) collect(ctx context.Context) ([]Row, error) {
	var openErr error
	if v.config.TLS = conn.Latest(v.config.TLS); v.session != nil && v.session.Secure != v.config.TLS { // the files have changed
		v.session.Close()
		v.session = nil
	}
	if v.session == nil {
		v.session, openErr = v.flags.OpenWith(ctx, v.config)
	}
	rows, members, err := NewSurveyor(v.flags, v.session, v.config.TLS).Survey(ctx, v.members)
	if v.session != nil && (v.session.Context.Err() != nil || err != nil) { // it can't be used any more
		v.session.Close()
		v.session = nil
	}
	if ctx.Err() != nil {
		return nil, err
	}
	v.members = members
	addCommands(rows)
	return rows, errors.Join(verdict(rows), WhyPartial(rows, cmp.Or(openErr, err)))
}

func (v *statusView) print(rows []Row) error {
	style := style{color: v.color, width: TerminalWidth(v.screen), priorities: IsScreen(v.notes), cmd: v.cmd, flags: &v.flags.Flags}
	if !v.out.JSON {
		return printStatus(v.out.W, v.notes, rows, style)
	}
	for i := range rows {
		r := &rows[i]
		r.Next = style.step(r.Next)
		for n := range r.Notices {
			r.Notices[n].Next = style.step(r.Notices[n].Next)
		}
	}
	return v.out.Print(rows, "")
}

// ErrNoLogin explains a survey that has only the public reports.
var ErrNoLogin = errors.New("login is impossible without a quorum, so only the endpoints' public reports are shown")

// WhyPartial returns the error of a failed connection or login, unless the rows explain it.
func WhyPartial(rows []Row, err error) error {
	switch {
	case err == nil, !slices.ContainsFunc(rows, Answered):
		return nil
	case !slices.ContainsFunc(rows, func(r Row) bool { return Answered(r) && r.State != "leaderless" }):
		return ErrNoLogin
	}
	return err
}

// watch shows the state until ctx ends. On a terminal each replaces the one before; in a pipe they follow each other.
func (v *statusView) watch(ctx context.Context, every time.Duration) error {
	screen := v.out.W
	for {
		var page bytes.Buffer
		v.out.W = &page
		if cli.IsTerminal(screen) { // the redraw would erase standard error
			v.notes = &page
		}
		err := v.show(ctx)
		var wrongUser *conn.LoginError
		if errors.As(err, &wrongUser) || ctx.Err() != nil {
			if ctx.Err() != nil {
				return nil
			}
			return err
		}
		if !v.out.JSON {
			if page.Len() == 0 && err != nil {
				fmt.Fprintln(&page, err)
			}
			fmt.Fprintf(&page, "\n%s, every %v\n", time.Now().Format(time.DateTime), every)
			if cli.IsTerminal(screen) {
				_, _ = io.WriteString(screen, "\x1b[H\x1b[2J") // the next write fails as well
			}
		}
		if _, err := page.WriteTo(screen); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(every):
		}
	}
}

// printStatus prints the table, the links, past events (to notes), and last the findings with their next steps.
func printStatus(w, notes io.Writer, rows []Row, style style) error {
	if err := printTable(w, rows, style.width); err != nil {
		return err
	}
	if line := linksLine(LinksOf(rows)); line != "" {
		if _, err := fmt.Fprintf(w, "\n%s\n", line); err != nil {
			return err
		}
	}
	if style.priorities {
		fmt.Fprint(notes, Wrapped(prioritiesLine(rows), style.width))
	}
	if events := eventsOf(rows); len(events) > 0 {
		fmt.Fprintf(notes, "\n%s\n", strings.Join(events, "\n"))
	}
	for _, f := range slices.Concat(ConnectionNotes(rows), FormatNotes(rows)) {
		fmt.Fprintf(notes, "\n%s: %s\n  → %s\n", f.Headline, f.Cause, style.step(f.Next))
	}
	var text strings.Builder
	for _, f := range findingsOf(rows) {
		if style.color && f.Problem {
			f.Headline = "\x1b[1;31m" + f.Headline + "\x1b[0m"
		}
		fmt.Fprintf(&text, "\n%s: %s\n  → %s\n", f.Headline, f.Cause, cli.Indented(style.step(f.Next), 4))
	}
	_, err := io.WriteString(w, text.String())
	return err
}

// Finding is a problem or a notice of one or more members, with the next step.
type Finding struct {
	Problem  bool   `json:"problem"` // false for a notice
	Headline string `json:"headline"`
	Cause    string `json:"cause"`
	Next     string `json:"next"`
}

// findingsOf returns the problems, then the links that aren't direct, then the notices.
func findingsOf(rows []Row) (findings []Finding) {
	for _, p := range ProblemsOf(rows) {
		findings = append(findings, Finding{true, p.headline(), p.cause(), p.Next})
	}
	findings = append(findings, LinkFindings(rows)...)
	var notices []Notice
	labels := map[Notice][]string{}
	for _, r := range rows {
		for _, n := range r.Notices {
			if labels[n] == nil {
				notices = append(notices, n)
			}
			labels[n] = append(labels[n], r.Label())
		}
	}
	for _, n := range notices {
		findings = append(findings, Finding{false, "notice for " + strings.Join(labels[n], ", "), cli.Visible(n.Text), n.Next})
	}
	return findings
}

// SharedProblem is a problem of one member, or the same problem of several members.
type SharedProblem struct {
	Row
	Labels []string
}

// ProblemsOf groups the rows that are not ok by their state, note and next step.
func ProblemsOf(rows []Row) (problems []SharedProblem) {
	for _, r := range rows {
		i := slices.IndexFunc(problems, func(p SharedProblem) bool { return p.State == r.State && p.Note == r.Note && p.Next == r.Next })
		if i >= 0 {
			problems[i].Labels = append(problems[i].Labels, r.Label())
		} else if r.State != "ok" {
			problems = append(problems, SharedProblem{r, []string{r.Label()}})
		}
	}
	return problems
}

// verdict returns the error with which status exits, or nil if the cluster is healthy.
func verdict(rows []Row) error {
	var found []string
	add := func(holds bool, text string) {
		if holds && !slices.Contains(found, text) {
			found = append(found, text)
		}
	}
	down, unchecked, all := 0, 0, 0
	for _, r := range rows {
		if r.State == "unlisted" {
			continue
		}
		all++
		if r.outOfReach {
			unchecked++
		} else if !Answered(r) && r.State != "split" || r.State == "leaderless" || r.State == "stalled" || r.Reason == reason.DataDirRemoved {
			down++
		}
		add(r.State == "split" || slices.ContainsFunc(rows, r.foreignTo), "the endpoints don't form one cluster")
		add(r.State == "swapped", "a member runs on another member's disk")
		add(r.Reason == reason.MemoryFull, "memory is full")
		add(r.State == "full" && r.Reason != reason.MemoryFull && len(r.alarms) == 0, "a disk is full")
		for _, a := range r.alarms {
			add(Answered(r), "alarm "+alarmName(a.Code)+" is active")
		}
	}
	add(down > 0, fmt.Sprintf("%d of %d members can't serve clients", down, all))
	add(unchecked > 0, fmt.Sprintf("%d of %d members run, but can't be checked from this machine", unchecked, all))
	if len(found) == 0 {
		return nil
	}
	return cli.ExitWith(cli.ExitUnavailable, errors.New(strings.Join(found, "; ")))
}
