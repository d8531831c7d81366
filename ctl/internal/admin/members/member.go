// Package members implements the commands that change a cluster: member, move-leader, alarm and format.
package members

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/admin/status"
	"github.com/holdfast-db/holdfast/ctl/internal/etcdctl"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

const memberHelp = `List and change the members of a cluster. MEMBER is an ID as shown by "holdfast member list",
or a unique member name. The output format is etcdctl's.`

// NewCommand returns the command member.
func NewCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "member <subcommand>",
		Short: "List, add, remove, update, promote and replace members",
		Long:  memberHelp,
		Example: `  holdfast member list
  holdfast member add n4 --peer-urls http://10.0.0.4:2380
  holdfast member replace n3`,
	}
	cmd.AddCommand(newMemberList(), newMemberAdd(), newMemberRemove(), newMemberUpdate(), newMemberPromote(), newMemberReplace())
	return cmd
}

// memberRow is a member in JSON.
type memberRow struct {
	ID         string   `json:"id"`
	Name       string   `json:"name"`
	PeerURLs   []string `json:"peer_urls"`
	ClientURLs []string `json:"client_urls"`
	Learner    bool     `json:"learner"`
	Started    bool     `json:"started"`
}

func memberRowOf(m *pb.Member) memberRow {
	return memberRow{
		ID: status.HexID(m.ID), Name: m.Name, PeerURLs: append([]string{}, m.PeerURLs...), ClientURLs: append([]string{}, m.ClientURLs...),
		Learner: m.IsLearner, Started: m.Name != "",
	}
}

func newMemberList() *cobra.Command {
	var f conn.ClientFlags
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the members: ID, status, name, peer URLs, client URLs, learner",
		Example: `  holdfast member list
  holdfast member list -o table
  holdfast member list -o json`,
		Args: cobra.NoArgs,
	}
	f.Bind(cmd)
	consistency := etcdctl.Consistency(cmd.Flags())
	cmd.RunE = cli.Run(func(cmd *cobra.Command, _ []string) error {
		return change(cmd, &f, func(ctx context.Context, c *clientv3.Client, out *cli.Printer) error {
			list, err := c.MemberList(ctx, *consistency...)
			if err != nil {
				return err
			}
			return printMembers(out, list.Members, f.Output == "table")
		})
	})
	return cmd
}

// printMembers prints JSON, a table, or etcdctl's comma-separated lines.
func printMembers(out *cli.Printer, members []*pb.Member, table bool) error {
	rows := []memberRow{}
	for _, m := range members {
		rows = append(rows, memberRowOf(m))
	}
	if out.JSON {
		return out.Print(rows, "")
	}
	w, format := tabwriter.NewWriter(out.W, 0, 0, 2, ' ', 0), "%s, %s, %s, %s, %s, %t\n"
	if table {
		format = strings.ReplaceAll(format, ", ", "\t")
		fmt.Fprintln(w, "ID\tSTATUS\tNAME\tPEER URLS\tCLIENT URLS\tLEARNER")
	}
	for i, m := range members {
		started := "unstarted"
		if rows[i].Started {
			started = "started"
		}
		fmt.Fprintf(w, format, rows[i].ID, started, cli.Visible(m.Name), strings.Join(m.PeerURLs, ","), strings.Join(m.ClientURLs, ","), m.IsLearner)
	}
	return w.Flush()
}

// change runs do with a client, a deadline and where to print.
func change(cmd *cobra.Command, f *conn.ClientFlags, do func(context.Context, *clientv3.Client, *cli.Printer) error) error {
	out, err := cli.NewPrinter(cmd.OutOrStdout(), f.Output)
	if err != nil {
		return err
	}
	err = f.With(cmd.Context(), func(ctx context.Context, c *clientv3.Client) error {
		err := do(ctx, c, out)
		if errors.Is(err, rpctypes.ErrMemberNotEnoughStarted) {
			list, _ := c.MemberList(ctx, clientv3.WithSerializable()) // without it the refusal says less
			return cli.ExitWith(cli.ExitNo, fmt.Errorf("%w: %s", err, startFirst(list)))
		}
		return explainChange(err)
	})
	return status.RefusalWithConnection(cmd, &f.Flags, err)
}

// startFirst names the members that must start before the membership may change.
func startFirst(list *clientv3.MemberListResponse) string {
	var missing []string
	if list != nil {
		voters := 0
		for _, m := range list.Members {
			if !m.IsLearner {
				voters++
			}
			if m.Name == "" {
				missing = append(missing, fmt.Sprintf("%x at %s", m.ID, strings.Join(m.PeerURLs, ",")))
			}
		}
		if len(list.Members) == 1 {
			return "this is the only member; to decommission the cluster, stop the member and delete its data"
		}
		if voters == 1 && missing == nil {
			return "this is the last voter; first promote a learner with holdfast member promote"
		}
	}
	if missing == nil {
		return "too few started members would remain"
	}
	return "first start the members that were added earlier: " + strings.Join(missing, ", ") +
		" (or undo the addition with holdfast member remove). If they have just started, retry in a few seconds"
}

// explainChange adds a remedy to the refusal of a change that a healthy cluster would accept.
func explainChange(err error) error {
	hint := ""
	switch {
	case errors.Is(err, rpctypes.ErrUnhealthy):
		hint = "too few voters have been connected for 5 seconds to allow this change. If holdfast status shows a voter " +
			"that is down, start or remove that voter first; otherwise try again"
	case errors.Is(err, rpctypes.ErrMemberLearnerNotReady):
		hint = "the learner is still catching up; try again"
	default:
		return err
	}
	return cli.ExitWith(cli.ExitNo, fmt.Errorf("%w: %s", err, hint))
}

// changeOne does so for the member that an argument names.
func changeOne(cmd *cobra.Command, f *conn.ClientFlags, which string, do func(context.Context, *clientv3.Client, uint64, *cli.Printer) error) error {
	return change(cmd, f, func(ctx context.Context, c *clientv3.Client, out *cli.Printer) error {
		list, err := c.MemberList(ctx)
		if err != nil {
			return err
		}
		m, err := findMember(list.Members, which)
		if err != nil {
			return err
		}
		return do(ctx, c, m.ID, out)
	})
}

// findMember finds a member by its id in hex, or by its name.
func findMember(members []*pb.Member, which string) (*pb.Member, error) {
	id, notID := strconv.ParseUint(which, 16, 64)
	var found []*pb.Member
	for _, m := range members {
		if notID == nil && m.ID == id || which != "" && m.Name == which {
			found = append(found, m)
		}
	}
	switch len(found) {
	case 1:
		return found[0], nil
	case 0:
		return nil, cli.ExitWith(cli.ExitNo, fmt.Errorf("there is no member %q; see holdfast member list (a member has no name until its first start, so pass its ID)", which))
	}
	var ids []string
	for _, m := range found {
		ids = append(ids, status.HexID(m.ID))
	}
	return nil, cli.ExitWith(cli.ExitUsage, fmt.Errorf("%q matches several members (%s): pass an ID", which, strings.Join(ids, ", ")))
}

func newMemberAdd() *cobra.Command {
	var f conn.ClientFlags
	var urls []string
	var learner bool
	cmd := &cobra.Command{
		Use:   "add NAME --peer-urls URL",
		Short: "Add a member, and print how to start it",
		Long: `Add a member to the cluster and print the command that starts it. The new member votes once it
has caught up; with --learner, only after "holdfast member promote". The cluster accepts a new
member once the existing members have been connected for 5 seconds; the command waits for that.`,
		Example: `  holdfast member add n4 --peer-urls http://10.0.0.4:2380`,
		Args:    cli.ExactArgs(1),
	}
	f.Bind(cmd)
	cmd.Flags().StringSliceVar(&urls, "peer-urls", nil, "URLs at which the other members dial the member, separated by commas: its --initial-advertise-peer-urls")
	cmd.Flags().BoolVar(&learner, "learner", false, "add the member as a learner, which doesn't vote")
	_ = cmd.MarkFlagRequired("peer-urls") // the flag exists
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		if err := checkPeerURLs(urls); err != nil {
			return err
		}
		return change(cmd, &f, func(ctx context.Context, c *clientv3.Client, out *cli.Printer) error {
			add, as := c.MemberAdd, " "
			if learner {
				add, as = c.MemberAddAsLearner, " as learner "
			}
			added, err := onceConnected(ctx, cmd, f.Timeout, func(ctx context.Context) (*clientv3.MemberAddResponse, error) { return add(ctx, urls) })
			if err != nil {
				return err
			}
			start := startOf(added.Member, args[0], added.Members)
			if out.JSON {
				return out.Print(struct {
					memberRow
					Start *startFlags `json:"start"`
				}{memberRowOf(added.Member), start}, "")
			}
			fmt.Fprintf(out.W, "Member %16x added%sto cluster %16x\n\n", added.Member.ID, as, added.Header.ClusterId)
			fmt.Fprintf(out.W, "ETCD_NAME=%s\nETCD_INITIAL_CLUSTER=%s\nETCD_INITIAL_ADVERTISE_PEER_URLS=%s\nETCD_INITIAL_CLUSTER_STATE=\"existing\"\n\n",
				assigned(start.Name), assigned(start.InitialCluster), assigned(start.PeerURLs))
			_, err = fmt.Fprintf(out.W, "Start the member on its machine, with these settings or with this command:\n\n%s\n", start)
			return err
		})
	})
	return cmd
}

// connectedPatience is a little longer than members must have been connected for before the cluster changes.
const connectedPatience = 7 * time.Second

// onceConnected repeats a change that the cluster refuses, since it comes right after the last one or after a start. Each
// attempt has the whole timeout.
func onceConnected[R any](ctx context.Context, cmd *cobra.Command, timeout time.Duration, change func(context.Context) (*R, error)) (*R, error) {
	session := context.WithoutCancel(ctx) // without its deadline
	for began := time.Now(); ; {
		attempt, cancel := context.WithTimeout(session, timeout)
		done, err := change(attempt)
		cancel()
		if !errors.Is(err, rpctypes.ErrUnhealthy) || time.Since(began) > connectedPatience {
			return done, err
		}
		select {
		case <-time.After(time.Second):
		case <-cmd.Context().Done():
			return nil, cmd.Context().Err()
		}
	}
}

// startFlags holds the flags with which a member without data joins a running cluster.
type startFlags struct {
	Name           string `json:"name"`
	InitialCluster string `json:"initial_cluster"`
	PeerURLs       string `json:"initial_advertise_peer_urls"`
	ClientURLs     string `json:"advertise_client_urls"`
}

// startOf returns the flags of a member. Its client URL is on the host of its peer URL, with the scheme and port that it
// had, or that another member has. If another member uses that address, the port is the next unused one.
func startOf(m *pb.Member, name string, members []*pb.Member) *startFlags {
	var cluster []string
	for _, other := range members {
		called := cmp.Or(other.Name, status.HexID(other.ID)) // one that was never started has no name yet
		if other.ID == m.ID {
			other, called = m, name
		}
		for _, u := range other.PeerURLs {
			cluster = append(cluster, called+"="+u)
		}
	}
	scheme, port := "http", "2379"
	for _, other := range append([]*pb.Member{m}, members...) {
		if len(other.ClientURLs) == 0 {
			continue
		}
		if u, err := url.Parse(other.ClientURLs[0]); err == nil && u.Port() != "" {
			scheme, port = u.Scheme, u.Port()
			break
		}
	}
	start := &startFlags{Name: name, InitialCluster: strings.Join(cluster, ","), PeerURLs: strings.Join(m.PeerURLs, ",")}
	if u, err := url.Parse(m.PeerURLs[0]); err == nil && u.Hostname() != "" {
		start.ClientURLs = scheme + "://" + unusedAddress(u.Hostname(), port, m, members)
	}
	return start
}

// unusedAddress returns the first address from host:port upward that is in neither a peer URL of m nor a URL of
// another member.
func unusedAddress(host, port string, m *pb.Member, members []*pb.Member) string {
	used := slices.Clone(m.PeerURLs)
	for _, other := range members {
		if other.ID != m.ID {
			used = slices.Concat(used, other.PeerURLs, other.ClientURLs)
		}
	}
	number, _ := strconv.Atoi(port) // url.Parse accepts only digits
	for ; ; number++ {
		address := net.JoinHostPort(host, strconv.Itoa(number))
		if !slices.ContainsFunc(used, func(u string) bool { return strings.HasSuffix(u, "://"+address) }) {
			return address
		}
	}
}

// String is a command for a shell.
func (s *startFlags) String() string {
	text := fmt.Sprintf(`  holdfast --name %s --initial-cluster-state existing \
    --initial-cluster %s \
    --initial-advertise-peer-urls %s --listen-peer-urls %s \
    --advertise-client-urls %s --listen-client-urls %s`,
		cli.Quoted(s.Name), cli.Quoted(s.InitialCluster), cli.Quoted(s.PeerURLs), cli.Quoted(s.PeerURLs), cli.Quoted(s.ClientURLs), cli.Quoted(s.ClientURLs))
	if strings.Contains(s.PeerURLs+s.ClientURLs, "https://") {
		text += "\n\nAdd the same certificate flags as on the other members.\n" + certificateStep(strings.Split(s.PeerURLs+","+s.ClientURLs, ","))
	}
	return text
}

// certificateStep says how a member gets certificates for its https URLs. It is empty without such URLs.
func certificateStep(urls []string) string {
	var hosts []string
	for _, text := range urls {
		if u, err := url.Parse(text); err == nil && u.Scheme == "https" && !slices.Contains(hosts, u.Hostname()) {
			hosts = append(hosts, u.Hostname())
		}
	}
	if hosts == nil {
		return ""
	}
	list := cli.Visible(strings.Join(hosts, ","))
	return fmt.Sprintf("The member's certificates must list %s. If they don't, renew them before the member starts, and copy them to its machine:\n\n"+
		"  holdfast cert DIR --renew --hosts PREVIOUS_HOSTS,%s\n\n"+
		"For a cluster from holdfast init, use no such flags or command: list the address in its cluster.yaml, run holdfast init DIR, and install the files.", list, list)
}

// checkPeerURLs refuses URLs that other machines can't dial. The cluster would take them, and then not reach the member.
func checkPeerURLs(urls []string) error {
	for _, text := range urls {
		u, err := url.Parse(text)
		if err != nil {
			return cli.ExitWith(cli.ExitUsage, fmt.Errorf("--peer-urls: %w; write a URL such as http://10.0.0.4:2380", err))
		}
		ip := net.ParseIP(u.Hostname())
		if socket := strings.HasPrefix(u.Scheme, "unix"); !socket && (u.Hostname() == "" || u.Port() == "" || ip != nil && ip.IsUnspecified()) {
			return cli.ExitWith(cli.ExitUsage, fmt.Errorf("--peer-urls: %q must have a host that the other members can reach, and a port, as in http://10.0.0.4:2380", text))
		}
	}
	return nil
}

func newMemberRemove() *cobra.Command {
	var f conn.ClientFlags
	cmd := &cobra.Command{
		Use:     "remove MEMBER",
		Short:   "Remove a member; the member then exits",
		Example: "  holdfast member remove n3",
		Args:    cli.ExactArgs(1),
	}
	f.Bind(cmd)
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		return changeOne(cmd, &f, args[0], func(ctx context.Context, c *clientv3.Client, id uint64, out *cli.Printer) error {
			r, err := onceConnected(ctx, cmd, f.Timeout, func(ctx context.Context) (*clientv3.MemberRemoveResponse, error) { return c.MemberRemove(ctx, id) })
			if err != nil {
				return err
			}
			return out.Print(map[string]string{"removed": status.HexID(id)}, "Member %16x removed from cluster %16x\n", id, r.Header.ClusterId)
		})
	})
	return cmd
}

func newMemberUpdate() *cobra.Command {
	var f conn.ClientFlags
	var urls []string
	cmd := &cobra.Command{
		Use:   "update MEMBER --peer-urls URL",
		Short: "Change a member's peer URLs before moving the member",
		Example: `  # stop n3, run this command, then start n3 with its data at the new address
  holdfast member update n3 --peer-urls http://10.0.0.7:2380`,
		Args: cli.ExactArgs(1),
	}
	f.Bind(cmd)
	cmd.Flags().StringSliceVar(&urls, "peer-urls", nil, "URLs at which the other members dial the member, separated by commas: its --initial-advertise-peer-urls")
	_ = cmd.MarkFlagRequired("peer-urls") // the flag exists
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		if err := checkPeerURLs(urls); err != nil {
			return err
		}
		return changeOne(cmd, &f, args[0], func(ctx context.Context, c *clientv3.Client, id uint64, out *cli.Printer) error {
			r, err := c.MemberUpdate(ctx, id, urls)
			if err != nil {
				return err
			}
			err = out.Print(map[string]string{"updated": status.HexID(id)}, "Member %16x updated in cluster %16x\n", id, r.Header.ClusterId)
			if step := certificateStep(urls); step != "" {
				fmt.Fprintln(cmd.ErrOrStderr(), step) // the standard output is etcdctl's
			}
			return err
		})
	})
	return cmd
}

func newMemberPromote() *cobra.Command {
	var f conn.ClientFlags
	cmd := &cobra.Command{
		Use:     "promote MEMBER",
		Short:   "Promote a learner that has caught up to a voter",
		Example: "  holdfast member promote n4",
		Args:    cli.ExactArgs(1),
	}
	f.Bind(cmd)
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		return changeOne(cmd, &f, args[0], func(ctx context.Context, c *clientv3.Client, id uint64, out *cli.Printer) error {
			r, err := c.MemberPromote(ctx, id)
			if err != nil {
				return err
			}
			return out.Print(map[string]string{"promoted": status.HexID(id)}, "Member %16x promoted in cluster %16x\n", id, r.Header.ClusterId)
		})
	})
	return cmd
}

func plainWord(word string) bool {
	return word != "" && strings.IndexFunc(word, func(r rune) bool {
		letter := r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9'
		return !letter && !strings.ContainsRune("-_./:=,@%+", r)
	}) < 0
}

// assigned quotes the value of a shell assignment NAME=VALUE, with double quotes if possible, as etcdctl does.
func assigned(word string) string {
	if plainWord(word) {
		return `"` + word + `"`
	}
	return cli.Quoted(word)
}
