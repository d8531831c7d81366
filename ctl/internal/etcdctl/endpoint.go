package etcdctl

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

// endpointFlags are the flags of the commands that send a request to each endpoint.
type endpointFlags struct {
	conn.ClientFlags
	cluster bool
}

// Commands returns the hidden commands endpoint and defrag.
func Commands() []*cobra.Command {
	group := &cobra.Command{
		Use: "endpoint <subcommand>", Short: "Query each endpoint, with etcdctl's output", Hidden: true,
		Example: "  holdfast endpoint status --cluster -w table",
	}
	var revision int64
	hash := command("hashkv", "Print the hash of each endpoint's history", report("ENDPOINT,HASH,HASH REVISION", func(e endpoint) answer { return e.hash(revision) }))
	hash.Flags().Int64Var(&revision, "rev", 0, "last revision to hash (0: the latest)")
	group.AddCommand(
		command("status", "Print the status of each endpoint", report(statusHeadings, endpoint.status)),
		command("health", "Check that each endpoint serves a linearizable read and has no alarm", report("ENDPOINT,HEALTH,TOOK,ERROR", endpoint.health)),
		hash)
	defrag := command("defrag", "Request defragmentation, which Holdfast's members don't need: compaction alone frees space", defragment)
	defrag.Hidden, defrag.Example = true, "  holdfast defrag --cluster"
	return []*cobra.Command{group, defrag}
}

// endpoint is one member's address, and a function that runs requests there.
type endpoint struct {
	address string
	with    func(func(context.Context, *clientv3.Client) error) error
}

type action func(cmd *cobra.Command, format string, endpoints []endpoint) error

func command(use, short string, run action) *cobra.Command {
	var f endpointFlags
	cmd := &cobra.Command{Use: use, Short: short, Args: cli.ExactArgs(0)}
	f.Bind(cmd)
	cmd.Flags().BoolVar(&f.cluster, "cluster", false, "use the client URLs of all members")
	cmd.RunE = cli.Run(func(cmd *cobra.Command, _ []string) error {
		if err := CheckFormat(f.Output); err != nil {
			return err
		}
		if cmd.Parent().Name() == "endpoint" && !f.cluster {
			f.KeepAllEndpoints()
		}
		endpoints, err := f.list(cmd.Context())
		if err != nil {
			return err
		}
		return run(cmd, f.Output, endpoints)
	})
	return cmd
}

func (f *endpointFlags) list(ctx context.Context) (endpoints []endpoint, err error) {
	config, err := f.Config(ctx)
	if err != nil {
		return nil, err
	}
	add := func(addresses []string) {
		for _, address := range addresses {
			flags, config := f.Flags, config
			flags.Endpoints, config.Endpoints = address, []string{address}
			endpoints = append(endpoints, endpoint{address, func(do func(context.Context, *clientv3.Client) error) error {
				if f.cluster { // an advertised URL may lead to another cluster on this machine
					if err := f.Pin.Check(ctx, address); err != nil {
						return err
					}
				}
				return flags.WithConfig(ctx, config, do)
			}})
		}
	}
	if !f.cluster {
		add(config.Endpoints)
		return endpoints, nil
	}
	err = f.WithConfig(ctx, config, func(ctx context.Context, c *clientv3.Client) error {
		list, err := c.MemberList(ctx)
		if err != nil {
			return err
		}
		for _, m := range f.ResolveClientURLs(ctx, list.Members, config.Endpoints...) {
			add(m.ClientURLs)
		}
		return nil
	})
	return endpoints, err
}

// answer is one endpoint's part of an Output.
type answer struct {
	json           any // nil if the output omits the endpoint
	cells          []string
	simple, fields string
	failure        string // for standard error
}

// report queries all endpoints at once, and prints the answers in the order of the endpoints.
func report(headings string, ask func(endpoint) answer) action {
	return func(cmd *cobra.Command, format string, endpoints []endpoint) (failed error) {
		answers := make([]answer, len(endpoints))
		var work sync.WaitGroup
		for i, e := range endpoints {
			work.Go(func() { answers[i] = ask(e) })
		}
		work.Wait()
		out := Output{Table: [][]string{strings.Split(headings, ",")}}
		var list []any
		for _, a := range answers {
			if a.failure != "" {
				fmt.Fprintln(cmd.ErrOrStderr(), a.failure)
				failed = errors.New("unhealthy cluster: run holdfast status for the next step")
			}
			if a.json != nil {
				list, out.Table = append(list, a.json), append(out.Table, a.cells)
				out.JSON, out.Simple, out.Fields = list, out.Simple+a.simple, out.Fields+a.fields+"\n"
			}
		}
		return errors.Join(out.Print(cmd.OutOrStdout(), format), failed)
	}
}

const statusHeadings = "ENDPOINT,ID,VERSION,STORAGE VERSION,DB SIZE,IN USE,PERCENTAGE NOT IN USE,QUOTA,IS LEADER,IS LEARNER," +
	"RAFT TERM,RAFT INDEX,RAFT APPLIED INDEX,ERRORS,DOWNGRADE TARGET VERSION,DOWNGRADE ENABLED"

func (e endpoint) status() (a answer) {
	var s *clientv3.StatusResponse
	if err := e.with(func(ctx context.Context, c *clientv3.Client) (err error) {
		s, err = c.Status(ctx, e.address)
		return err
	}); err != nil {
		return answer{failure: fmt.Sprintf("Failed to get the status of endpoint %s (%v)", e.address, err)}
	}
	id, target, downgrading := s.Header.GetMemberId(), s.DowngradeInfo.GetTargetVersion(), s.DowngradeInfo.GetEnabled()
	a.json = map[string]any{"Endpoint": e.address, "Status": s}
	a.cells, a.simple = Row(e.address, fmt.Sprintf("%x", id), s.Version, s.StorageVersion, Size(s.DbSize), Size(s.DbSizeInUse),
		fmt.Sprintf("%d%%", 100-s.DbSizeInUse*100/max(s.DbSize, 1)), Size(s.DbSizeQuota), s.Leader == id, s.IsLearner,
		s.RaftTerm, s.RaftIndex, s.RaftAppliedIndex, strings.Join(s.Errors, ", "), target, downgrading)
	a.fields = HeaderFields(s.Header) + Fields("Version", []byte(s.Version), "StorageVersion", []byte(s.StorageVersion),
		"DBSize", s.DbSize, "DBSizeInUse", s.DbSizeInUse, "DBSizeQuota", s.DbSizeQuota, "Leader", s.Leader, "IsLearner", s.IsLearner,
		"RaftIndex", s.RaftIndex, "RaftAppliedIndex", s.RaftAppliedIndex, "Errors", s.Errors, "Endpoint", []byte(e.address),
		"DowngradeTargetVersion", []byte(target), "DowngradeEnabled", downgrading)
	return a
}

func (e endpoint) hash(revision int64) (a answer) {
	var h *clientv3.HashKVResponse
	if err := e.with(func(ctx context.Context, c *clientv3.Client) (err error) {
		h, err = c.HashKV(ctx, e.address, revision)
		return err
	}); err != nil {
		return answer{failure: fmt.Sprintf("Failed to get the hash of endpoint %s (%v)", e.address, err)}
	}
	a.json = map[string]any{"Endpoint": e.address, "HashKV": h}
	a.cells, a.simple = Row(e.address, h.Hash, h.HashRevision)
	a.fields = HeaderFields(h.Header) + Fields("Endpoint", []byte(e.address), "Hash", h.Hash, "HashRevision", h.HashRevision)
	return a
}

func (e endpoint) health() (a answer) {
	h := struct {
		Endpoint string `json:"endpoint"`
		Health   bool   `json:"health"`
		Took     string `json:"took"`
		Error    string `json:"error,omitempty"`
	}{Endpoint: e.address}
	if err := e.with(func(ctx context.Context, c *clientv3.Client) error {
		began := time.Now()
		_, err := c.Get(ctx, "health")
		h.Took = time.Since(began).String()
		if err != nil && !errors.Is(err, rpctypes.ErrPermissionDenied) {
			return err
		}
		list, err := c.AlarmList(ctx)
		if err == nil && len(list.Alarms) > 0 {
			h.Error = "Active Alarm(s): "
			for _, alarm := range list.Alarms {
				h.Error += alarm.Alarm.String() + " "
			}
		}
		return err
	}); err != nil {
		h.Error = strings.Join(strings.Fields(err.Error()), " ")
	}
	if h.Health = h.Error == ""; h.Health {
		a.simple = fmt.Sprintf("%s is healthy: successfully committed proposal: took = %s\n", e.address, h.Took)
	} else {
		a.failure = fmt.Sprintf("%s is unhealthy: failed to commit proposal: %s", e.address, h.Error)
	}
	a.cells, _ = Row(e.address, h.Health, h.Took, strings.TrimSpace(h.Error))
	a.json, a.fields = h, Fields("Endpoint", []byte(e.address), "Health", h.Health, "Took", h.Took, "Error", h.Error)
	return a
}

// defragment takes one endpoint at a time, because the request pauses a member of etcd.
func defragment(cmd *cobra.Command, _ string, endpoints []endpoint) (failed error) {
	for _, e := range endpoints {
		began := time.Now()
		if err := e.with(func(ctx context.Context, c *clientv3.Client) error {
			_, err := c.Defragment(ctx, e.address)
			return err
		}); err != nil {
			fmt.Fprintf(cmd.ErrOrStderr(), "Failed to defragment etcd member[%s]. took %v. (%v)\n", e.address, time.Since(began), err)
			failed = cli.ExitSilently(cli.ExitNo)
			continue
		}
		fmt.Fprintf(cmd.OutOrStdout(), "Finished defragmenting etcd member[%s]. took %v\n", e.address, time.Since(began))
	}
	return failed
}
