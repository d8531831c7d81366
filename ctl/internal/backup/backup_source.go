package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/member/reason"
	"github.com/holdfast-db/holdfast/server/api"
)

// backupSource describes the member from which a snapshot is taken.
type backupSource struct {
	endpoint   string
	history    conn.History
	revision   int64 // the snapshot must reach at least this revision
	fromMemory bool  // the member's data directory was removed
	current    bool  // the member has applied every acknowledged write
}

// saveFromAny takes the snapshot from the first endpoint that has every acknowledged write. Failing
// that, it takes the highest revision among the members whose data directory was removed.
func saveFromAny(ctx context.Context, f *conn.ClientFlags, config clientv3.Config, file string) (backupSource, error) {
	var problems []error
	var fallbacks []backupSource
	for _, endpoint := range config.Endpoints {
		source, err := saveFrom(ctx, f, config, endpoint, file, false)
		if err == nil {
			return source, nil
		}
		if source.fromMemory {
			fallbacks = append(fallbacks, source)
		}
		problems = append(problems, fmt.Errorf("%s: %w", endpoint, err))
	}
	slices.SortStableFunc(fallbacks, func(a, b backupSource) int { return cmp.Compare(b.revision, a.revision) })
	for _, fallback := range fallbacks {
		source, err := saveFrom(ctx, f, config, fallback.endpoint, file, true)
		if err == nil {
			return source, nil
		}
		problems = append(problems, fmt.Errorf("%s: %w", fallback.endpoint, err))
	}
	return backupSource{}, errors.Join(problems...)
}

func saveFrom(ctx context.Context, f *conn.ClientFlags, config clientv3.Config, endpoint, file string, acceptStale bool) (source backupSource, err error) {
	source.endpoint, config.Endpoints = endpoint, []string{endpoint}
	s, err := f.OpenWith(ctx, config)
	if err != nil {
		return source, err
	}
	defer s.Close()
	within, cancel := context.WithTimeout(s.Context, f.Timeout)
	defer cancel()
	check := f.CheckEndpoints(within, s.Secure, config.Endpoints, true) // another member is asked, instead of waiting for this one
	defer check.Stop()
	if err := source.inspect(check.Context, s.Client); err != nil {
		return source, s.Login.Explain(check.Explain(err))
	}
	if !source.current && !acceptStale {
		return source, api.ErrDataDirRemoved
	}
	got, err := export(s.Context, s.Client, file, f.Timeout, false)
	if got.lineage != 0 {
		source.history.Lineage = fmt.Sprintf("%x", got.lineage)
	}
	return source, s.Explain(err)
}

func (b *backupSource) inspect(ctx context.Context, c *clientv3.Client) error {
	status, err := clientv3.NewMaintenanceFromMaintenanceClient(pb.NewMaintenanceClient(c.ActiveConnection()), c).Status(ctx, b.endpoint)
	if err != nil {
		return err
	}
	b.history.Cluster, b.revision = fmt.Sprintf("%x", status.Header.ClusterId), status.Header.Revision
	b.fromMemory = slices.ContainsFunc(status.Errors, func(e string) bool { return strings.HasPrefix(e, api.DataDirRemovedTag) })
	if b.fromMemory {
		list, err := c.MemberList(ctx, clientv3.WithSerializable())
		b.current = err == nil && len(list.Members) == 1 // nobody else can have acknowledged a write
		return nil
	}
	now, err := c.Get(ctx, "\x00") // linearizable
	if err == nil {
		b.revision, b.current = now.Header.Revision, true
	}
	return err
}

// foreignEndpoints returns the endpoints whose public report shows another history than the source's.
func foreignEndpoints(ctx context.Context, f *conn.ClientFlags, config clientv3.Config, source backupSource) (foreign []string) {
	reports := make([]*reason.Report, len(config.Endpoints))
	var work sync.WaitGroup
	for i, endpoint := range config.Endpoints {
		if endpoint != source.endpoint {
			work.Go(func() { reports[i] = f.FetchReport(ctx, config.TLS, endpoint) })
		}
	}
	work.Wait()
	for i, r := range reports {
		if r != nil && source.history.ForeignTo(conn.History{Cluster: r.Cluster, Lineage: r.Lineage}) {
			foreign = append(foreign, config.Endpoints[i])
		}
	}
	return foreign
}
