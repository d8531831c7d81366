package members

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	grpcstatus "google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/holdfast-db/holdfast/ctl/internal/admin/status"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/safeguard"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/api"
)

const formatHelp = `Show the format of the cluster's data, and the newest format that each member reads.

  1  allows a rollback to release 0.11
  2  records the time and the author of each change

A new or restored cluster has the newest format. An upgraded cluster keeps its format until
you run "holdfast format raise".`

const raiseHelp = `Raise the cluster to format 2, which records the time and the author of each later change.
Every member must be running, and must read that format. No member restarts. With
authentication, the command needs the root role.

A raise is permanent: release 0.11 can then neither open a member's data nor join the cluster.
The command asks for confirmation; without a terminal it needs --yes. If the cluster already
has the format, the command changes nothing, and succeeds.`

// formatEffects says what each format means for the operator.
var formatEffects = map[raft.Format]string{
	replica.FormatFirst: ", which allows a rollback to release 0.11, and records no times and authors",
	replica.FormatTimes: ", which records the time and the author of each change; a rollback to release 0.11 is impossible",
}

// formatSurvey is the work of one "format" or "format raise".
type formatSurvey struct {
	cmd     *cobra.Command
	flags   conn.ClientFlags
	out     *cli.Printer
	session *conn.Session
	rows    []status.Row
	format  raft.Format // of the cluster
}

// NewFormatCommand returns the command format.
func NewFormatCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "format", Short: "Show the format of the cluster's data, or raise it after an upgrade", Long: formatHelp,
		Example: "  holdfast format\n  holdfast format raise", Args: cobra.NoArgs,
	}
	runOnFormats(cmd, (*formatSurvey).print)
	raise := &cobra.Command{
		Use: "raise", Short: "Raise the format, which ends the rollback to the previous release", Long: raiseHelp,
		Example: "  holdfast format raise\n  holdfast format raise --yes -o json", Args: cobra.NoArgs,
	}
	yes := raise.Flags().BoolP("yes", "y", false, "raise the format without asking")
	runOnFormats(raise, func(s *formatSurvey) error { return s.raise(*yes) })
	cmd.AddCommand(raise)
	return cmd
}

// runOnFormats makes cmd survey the members, and then call do.
func runOnFormats(cmd *cobra.Command, do func(*formatSurvey) error) {
	s := &formatSurvey{cmd: cmd}
	s.flags.Bind(cmd)
	cmd.RunE = cli.Run(func(cmd *cobra.Command, _ []string) (err error) {
		if s.out, err = cli.NewPrinter(cmd.OutOrStdout(), s.flags.Output); err != nil {
			return err
		}
		if s.session, err = s.flags.Open(cmd.Context()); err != nil {
			return err
		}
		defer s.session.Close()
		if err = s.survey(); err == nil {
			err = do(s)
		}
		return status.RefusalWithConnection(cmd, &s.flags.Flags, err)
	})
}

func (s *formatSurvey) survey() error {
	rows, members, err := status.NewSurveyor(&s.flags, s.session, s.session.Secure).Survey(s.cmd.Context(), nil)
	s.rows, s.format = rows, status.FormatOf(rows)
	switch {
	case err != nil:
		return err
	case members == nil:
		return cli.ExitWith(cli.ExitUnavailable, errors.New("no endpoint lists the members: holdfast status shows the next step"))
	case s.format == 0:
		return errors.New("no endpoint reports a format, as with etcd or a proxy: pass the endpoints of Holdfast members")
	}
	return nil
}

// memberFormat is a member in JSON. Release and FormatMax are absent if they are unknown.
type memberFormat struct {
	ID        string      `json:"id"`
	Name      string      `json:"name"`
	Release   string      `json:"release,omitempty"`
	FormatMax raft.Format `json:"format_max,omitempty"`
}

func (s *formatSurvey) print() error {
	var members []memberFormat
	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "MEMBER\tRELEASE\tREADS UP TO")
	for _, r := range s.rows {
		if r.Member == nil {
			continue
		}
		members = append(members, memberFormat{r.ID, r.Name, r.Release, r.FormatMax})
		reads := "unknown"
		if r.FormatMax != 0 {
			reads = fmt.Sprint("format ", r.FormatMax)
		}
		fmt.Fprintf(table, "%s\t%s\t%s\n", r.Label(), cmp.Or(cli.Visible(r.Release), "-"), reads)
	}
	_ = table.Flush() // a Builder doesn't fail
	fmt.Fprintf(&text, "\nThe cluster has format %d%s.\n", s.format, formatEffects[s.format])
	if s.format < replica.FormatMax {
		next := cmp.Or(s.obstacles(), "\n  → to record them, run holdfast format raise")
		fmt.Fprintln(&text, status.WithConnection(s.cmd, &s.flags.Flags, next[1:], "status"))
	}
	return s.out.Print(map[string]any{"format": s.format, "members": members}, "%s", text.String())
}

// obstacles returns a line, after a newline, for each member that prevents a raise.
func (s *formatSurvey) obstacles() (lines string) {
	for _, r := range s.rows {
		if obstacle := r.RaiseObstacle(replica.FormatMax); obstacle != "" {
			lines += "\n  → " + obstacle
		}
	}
	return lines
}

func (s *formatSurvey) raise(confirmed bool) error {
	const target = replica.FormatMax
	if s.format >= target {
		return s.out.Print(map[string]any{"format": s.format, "raised": false}, "The cluster already has format %d.\n", s.format)
	}
	if obstacles := s.obstacles(); obstacles != "" {
		return cli.ExitWith(cli.ExitNo, fmt.Errorf("the format stays %d, because not every member is known to read format %d%s", s.format, target, obstacles))
	}
	if !confirmed {
		if err := s.confirm(); err != nil {
			return err
		}
	}
	if err := s.sendRaise(target); err != nil {
		return err
	}
	return s.out.Print(map[string]any{"format": target, "raised": true}, "The cluster now has format %d%s.\n", target, formatEffects[target])
}

func (s *formatSurvey) confirm() error {
	const warning = "A raise permanently ends the rollback to release 0.11"
	terminal := safeguard.OpenTerminal(s.cmd, false)
	if terminal == nil {
		return cli.ExitWith(cli.ExitUsage, errors.New("nothing was changed, because there is no terminal to confirm on. "+warning+": to accept that, add --yes"))
	}
	if !safeguard.Confirm(s.cmd, terminal, warning+". Raise the format?", false) {
		return errors.New("not confirmed: nothing was changed")
	}
	return nil
}

func (s *formatSurvey) sendRaise(format raft.Format) error {
	ctx, cancel := context.WithTimeout(s.session.Context, s.flags.Timeout)
	defer cancel()
	err := s.session.ActiveConnection().Invoke(ctx, api.RaiseFormatMethod, wrapperspb.UInt32(uint32(format)), new(emptypb.Empty), grpc.WaitForReady(true))
	switch grpcstatus.Code(err) {
	case codes.OK:
		return nil
	case codes.FailedPrecondition:
		return cli.ExitWith(cli.ExitNo, fmt.Errorf("the format stays %d, because not every member has told the leader that it reads format %d: "+
			"check with holdfast status that all members run this release and reach the leader, and try again", s.format, format))
	case codes.Unimplemented:
		return errors.New("an endpoint can't raise the format, as with a proxy or release 0.11: pass only the endpoints of upgraded members")
	case codes.PermissionDenied:
		return fmt.Errorf("%w: a raise needs a user with the root role", rpctypes.Error(err))
	case codes.DeadlineExceeded, codes.Unavailable:
		return cli.ExitWith(cli.ExitUnavailable, fmt.Errorf("the raise may or may not have happened (%s): run the command again", grpcstatus.Convert(err).Message()))
	}
	return s.session.Explain(rpctypes.Error(err))
}
