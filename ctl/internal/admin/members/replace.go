package members

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/holdfast-db/holdfast/ctl/internal/admin/status"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/health/reason"
)

const replaceHelp = `Move a member whose machine or data is lost to a new machine or disk. The member keeps its name
and ID. The command

  1. checks that the member is down and that the other members have a quorum without it;
  2. updates the member's peer URLs, if --peer-urls is given;
  3. prints how to start the member with an empty data directory, and waits until it has rejoined.

Ctrl-C only stops the waiting. The command is idempotent: run it again to resume.`

// replacement is the work of one "member replace".
type replacement struct {
	cmd     *cobra.Command
	flags   *conn.ClientFlags
	session *conn.Session
	out     *cli.Printer
	which   string
	urls    []string // its new peer URLs; none: it keeps them
	learner bool     // it doesn't vote, and won't
}

func newMemberReplace() *cobra.Command {
	var f conn.ClientFlags
	r := &replacement{flags: &f}
	wait := true
	cmd := &cobra.Command{
		Use:   "replace MEMBER [--peer-urls URL]",
		Short: "Replace a member's lost machine or disk",
		Long:  replaceHelp,
		Example: `  # n3 has a new disk, or a new machine with the old address
  holdfast member replace n3

  # the new machine has a different address
  holdfast member replace n3 --peer-urls http://10.0.0.7:2380`,
		Args: cli.ExactArgs(1),
	}
	f.Bind(cmd)
	cmd.Flags().StringSliceVar(&r.urls, "peer-urls", nil, "new peer URLs of the member (default: unchanged)")
	cmd.Flags().BoolVar(&wait, "wait", true, "wait until the member has rejoined")
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) (err error) {
		if r.out, err = cli.NewPrinter(cmd.OutOrStdout(), f.Output); err != nil {
			return err
		}
		if err := checkPeerURLs(r.urls); err != nil {
			return err
		}
		ctx, stop := cli.UntilSignal(cmd.Context())
		defer stop()
		if r.session, err = f.Open(ctx); err != nil {
			return err
		}
		defer r.session.Close()
		r.cmd, r.which = cmd, args[0]
		done, err := r.prepare(ctx)
		if err != nil || done || !wait {
			return status.RefusalWithConnection(cmd, &f.Flags, err)
		}
		return r.wait(ctx)
	})
	return cmd
}

// look returns the state of all members, and of the one that is replaced.
func (r *replacement) look(ctx context.Context) (rows []status.Row, own *status.Row, err error) {
	rows, members, err := status.NewSurveyor(r.flags, r.session, r.session.Secure).Survey(ctx, nil)
	if err != nil {
		return nil, nil, err
	}
	if members == nil {
		return nil, nil, cli.ExitWith(cli.ExitUnavailable, fmt.Errorf("cannot get the member list; a quorum must be running: %w; holdfast status shows the next step", rows[0].Problem))
	}
	m, err := findMember(members, r.which)
	if err != nil {
		return nil, nil, err
	}
	return rows, &rows[slices.IndexFunc(rows, func(row status.Row) bool { return row.Member == m })], nil
}

// prepare does the steps before the member is started; done: it takes part already.
func (r *replacement) prepare(ctx context.Context) (done bool, err error) {
	rows, own, err := r.look(ctx)
	if err != nil {
		return false, err
	}
	r.learner = own.Member.IsLearner
	r.which = own.ID // its name may be given to another one meanwhile
	name, moves := own.Label(), len(r.urls) > 0 && !sameSet(r.urls, own.Member.PeerURLs)
	if i := slices.IndexFunc(rows, func(row status.Row) bool { return row.State == "split" }); i >= 0 {
		return false, cli.ExitWith(cli.ExitNo, fmt.Errorf("%s. Nothing was changed; holdfast status shows the next step", cli.Visible(rows[i].Note)))
	}
	if own.MayHoldUniqueData() {
		return false, cli.ExitWith(cli.ExitNo, fmt.Errorf("%s is running with data that the other members may lack: %s\n  → %s", name, cli.Visible(own.Note), cli.Indented(own.Next, 4)))
	}
	if own.Role != status.UnreachableRole {
		return !own.Has(reason.Joining), r.refuseRunning(own, moves)
	}
	if err := enoughWithout(rows, own); err != nil {
		return false, err
	}
	r.say("check", "1. %s doesn't respond, and the other members have a quorum without it.", name)
	if moves {
		if own.Member, err = r.move(ctx, own.Member); err != nil {
			return false, err
		}
		r.say("address", "2. The cluster expects %s at %s from now on.", name, strings.Join(own.Member.PeerURLs, ","))
	} else {
		r.say("address", "2. The cluster expects %s at %s, as before.", name, strings.Join(own.Member.PeerURLs, ","))
	}
	listing, cancel := context.WithTimeout(ctx, r.flags.Timeout)
	defer cancel()
	list, err := r.session.MemberList(listing) // the rows have the client URLs that this machine dials
	if err != nil {
		return false, r.session.Explain(err)
	}
	start := startOf(own.Member, own.Member.Name, list.Members)
	r.say("start", "3. Start the member with an empty data directory, either with its previous settings, this address and --initial-cluster-state=existing, or with this command:\n\n%s\n", start)
	return false, nil
}

// refuseRunning is about a member that answers: it is back, or nobody has stopped it.
func (r *replacement) refuseRunning(own *status.Row, moves bool) error {
	name := own.Label()
	switch {
	case moves:
		return cli.ExitWith(cli.ExitNo, fmt.Errorf("%s is running at %s: stop it first, then repeat the command", name, own.Endpoint))
	case own.State == "damaged":
		return cli.ExitWith(cli.ExitNo, fmt.Errorf("%s is running with damaged data: stop it first, then repeat the command", name))
	case own.State == "leaderless":
		return cli.ExitWith(cli.ExitUnavailable, fmt.Errorf("%s is running but has no leader: holdfast status shows the next step", name))
	case own.State == "stalled" && !own.Has(reason.Joining):
		return cli.ExitWith(cli.ExitUnavailable, fmt.Errorf("%s is running but can't complete a read: holdfast status shows the next step", name))
	case own.Has(reason.Joining): // an earlier command has come so far
		return nil
	default:
		r.say("joined", "%s is an active member: there is nothing to replace. To move it to another machine, stop it first.", name)
		return nil
	}
}

// enoughWithout refuses to go on where the others have no majority: they can't take a member in again.
func enoughWithout(rows []status.Row, own *status.Row) error {
	if status.HasMajority(rows) {
		return nil
	}
	all, answering := status.Voters(rows, false), status.Voters(rows, true)
	if all == 1 {
		return cli.ExitWith(cli.ExitNo, fmt.Errorf("%s is the only voter, so no other member has its data: restart it, or see holdfast recover --help", own.Label()))
	}
	return cli.ExitWith(cli.ExitNo, fmt.Errorf("only %d of %d voters respond, but %d are needed to readmit %s: start the others first. "+
		"If their data is also lost, see holdfast recover --help", answering, all, all/2+1, own.Label()))
}

// move tells the cluster the member's new peer URLs.
func (r *replacement) move(ctx context.Context, m *pb.Member) (*pb.Member, error) {
	ctx, cancel := context.WithTimeout(ctx, r.flags.Timeout)
	defer cancel()
	updated, err := r.session.MemberUpdate(ctx, m.ID, r.urls)
	if err != nil {
		return nil, r.session.Explain(err)
	}
	return updated.Members[slices.IndexFunc(updated.Members, func(other *pb.Member) bool { return other.ID == m.ID })], nil
}

const (
	replacePause = time.Second
	// hintAfter is when a member should be there that has been started.
	hintAfter = time.Minute
)

// wait follows the member until it takes part.
func (r *replacement) wait(ctx context.Context) error {
	said, began := "", time.Now()
	tell := func(format string, args ...any) {
		if text := fmt.Sprintf(format, args...); text != said {
			said = text
			r.say("waiting", "%s", text)
		}
	}
	for {
		_, own, err := r.look(ctx)
		var refused *conn.LoginError
		switch {
		case ctx.Err() != nil:
			return cli.ExitWith(cli.ExitUnavailable, errors.New("the member has not rejoined yet; repeat the command to resume waiting"))
		case errors.As(err, &refused):
			return err
		case err != nil:
			tell("The other members don't respond: %v", err)
		case own.MayHoldUniqueData(), own.Reason == reason.NoRoomToRejoin:
			tell("%s can't rejoin: %s\n  → %s", own.Label(), cli.Visible(own.Note), cli.Indented(own.Next, 4))
		case own.Role == status.UnreachableRole && own.State != "waiting" && time.Since(began) > hintAfter:
			tell("%s is still unreachable. If it was started, check its log.", own.Label())
		case own.Role == status.UnreachableRole && own.State != "waiting":
			tell("Waiting for %s (Ctrl-C only stops the waiting) …", own.Label())
		case own.Role == status.UnreachableRole && !own.Has(reason.Joining):
			tell("%s is waiting to be readmitted …", own.Label())
		case slices.Contains([]string{"ok", "full", "damaged", "alarm"}, own.State) && !own.Has(reason.Joining) && (r.learner || !own.Member.IsLearner):
			if own.State == "damaged" { // the alarm is of its old data
				r.say("alarm", "The cluster accepts writes again after: holdfast alarm disarm")
			}
			r.say("joined", "%s has rejoined, with the data directory that it was started with.", own.Label())
			return nil
		default:
			tell("%s is catching up …", own.Label())
		}
		select {
		case <-ctx.Done():
		case <-time.After(replacePause):
		}
	}
}

// say prints one step.
func (r *replacement) say(step, format string, args ...any) {
	text := status.WithConnection(r.cmd, &r.flags.Flags, fmt.Sprintf(format, args...), "status")
	_ = r.out.Print(map[string]string{"step": step, "text": text}, "%s\n", text) // the work goes on without a reader
}

func sameSet(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}
