package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/server/api"
)

// backupSource describes the member from which a snapshot is taken.
type backupSource struct {
	endpoint   string
	history    backupHistory
	revision   int64 // the snapshot must reach at least this revision
	fromMemory bool  // the member's data directory was removed
	current    bool  // the member has applied every acknowledged write
}

// saveFromAny takes the snapshot from the first endpoint that has every acknowledged write. Failing
// that, it takes the highest revision among the members whose data directory was removed.
func (f *clientFlags) saveFromAny(ctx context.Context, config clientv3.Config, file string) (backupSource, error) {
	var problems []error
	var fallbacks []backupSource
	for _, endpoint := range config.Endpoints {
		source, err := f.saveFrom(ctx, config, endpoint, file, false)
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
		source, err := f.saveFrom(ctx, config, fallback.endpoint, file, true)
		if err == nil {
			return source, nil
		}
		problems = append(problems, fmt.Errorf("%s: %w", fallback.endpoint, err))
	}
	return backupSource{}, errors.Join(problems...)
}

func (f *clientFlags) saveFrom(ctx context.Context, config clientv3.Config, endpoint, file string, acceptStale bool) (source backupSource, err error) {
	source.endpoint, config.Endpoints = endpoint, []string{endpoint}
	s, err := f.openWith(ctx, config)
	if err != nil {
		return source, err
	}
	defer s.close()
	within, cancel := context.WithTimeout(s.ctx, f.timeout)
	defer cancel()
	check := f.checkEndpoints(within, s.secure, config.Endpoints, true) // another member is asked, instead of waiting for this one
	defer check.stop()
	if err := source.inspect(check.ctx, s.Client); err != nil {
		return source, s.login.explain(check.explain(err))
	}
	if !source.current && !acceptStale {
		return source, api.ErrDataDirRemoved
	}
	_, lineage, err := export(s.ctx, s.Client, file, f.timeout)
	if lineage != 0 {
		source.history.Lineage = fmt.Sprintf("%x", lineage)
	}
	return source, s.explain(err)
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
func (f *clientFlags) foreignEndpoints(ctx context.Context, config clientv3.Config, source backupSource) (foreign []string) {
	var rows []memberStatus
	for _, endpoint := range config.Endpoints {
		if endpoint != source.endpoint {
			rows = append(rows, memberStatus{Endpoint: endpoint})
		}
	}
	eachRow(rows, func(r *memberStatus) {
		if report := f.surveyor(nil, config.TLS).fetchReport(ctx, r.Endpoint); report != nil {
			r.addReport(report)
		}
	})
	for _, r := range rows {
		if source.history.foreignTo(backupHistory{r.Cluster, r.Lineage}) {
			foreign = append(foreign, r.Endpoint)
		}
	}
	return foreign
}
