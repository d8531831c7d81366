package status

import (
	"context"
	"crypto/tls"
	"fmt"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

// PublicReports returns a row for each member, with the member's public report if one is available.
func PublicReports(ctx context.Context, f *conn.ClientFlags, secure *tls.Config, members []*pb.Member) (rows []Row) {
	for _, m := range members {
		rows = append(rows, Row{Endpoint: endpointOf(m), Name: m.Name, ID: HexID(m.ID), Member: m})
	}
	EachRow(rows, func(r *Row) {
		if len(r.Member.ClientURLs) == 0 {
			return
		}
		if report := f.FetchReport(ctx, secure, r.Endpoint); report != nil {
			r.addReport(report)
		}
	})
	return rows
}

// TransferNote names the two members of a transfer of leadership, and says whether the leadership will return.
func TransferNote(rows []Row, from, to uint64) string {
	find := func(id uint64) *Row {
		if i := slices.IndexFunc(rows, func(r Row) bool { return r.ID == HexID(id) }); i >= 0 {
			return &rows[i]
		}
		return &Row{ID: HexID(id)} // the member was added after the list was read
	}
	former, leader := find(from), find(to)
	if from == to {
		return leader.Label() + " was already the leader."
	}
	return fmt.Sprintf("%s is now the leader, instead of %s. %s", leader.Label(), former.Label(), leadershipOutlook(rows, former, leader))
}
