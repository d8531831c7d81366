package status

import (
	"context"
	"errors"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/server/api"
)

// ask fills the row of one endpoint, from etcd's RPCs and from the public report.
func (s Surveyor) ask(ctx context.Context, row *Row) {
	reports := make(chan *reason.Report, 1)
	go func() { reports <- s.flags.FetchReport(ctx, s.secure, row.Endpoint) }()
	row.Role = unknownRole
	var denied *conn.LoginError
	if err := s.askRPCs(ctx, row); errors.As(err, &denied) {
		row.Denied = denied
	} else if err != nil {
		row.fail(err)
	}
	if report := <-reports; report != nil {
		row.addReport(report)
	} else if row.Role == unknownRole || Answered(*row) && len(row.conditions) > 0 {
		s.askReady(ctx, row)
	}
}

// askRPCs calls Status and MemberList, which need no quorum. Without a session, askRPCs only
// checks that the endpoint serves gRPC.
func (s Surveyor) askRPCs(ctx context.Context, row *Row) error {
	ctx, cancel := context.WithTimeout(ctx, s.flags.Timeout)
	defer cancel()
	endpoints := []string{row.Endpoint}
	if s.session == nil {
		d := &conn.Diagnosis{Endpoint: row.Endpoint, Secure: conn.Transport(s.secure, endpoints), Hasty: true}
		err := d.Try(ctx)
		if ctx.Err() == nil {
			return s.flags.ExplainTLS(err)
		}
		return d.NoAnswer()
	}
	check := s.flags.CheckEndpoints(ctx, s.session.Secure, endpoints, true)
	defer check.Stop()
	conn, err := s.session.Dial(row.Endpoint)
	if err != nil {
		return check.Explain(err)
	}
	defer conn.Close()
	var header metadata.MD
	st, err := pb.NewMaintenanceClient(conn).Status(check.Context, &pb.StatusRequest{}, grpc.WaitForReady(true), grpc.Header(&header))
	if err != nil {
		return s.session.Login.Explain(check.Explain(err))
	}
	row.addStatus(st, api.LineageOf(header))
	row.Format, row.FormatMax = api.FormatsOf(header)
	if row.Member != nil {
		return nil
	}
	if list, err := pb.NewClusterClient(conn).MemberList(check.Context, &pb.MemberListRequest{}); err == nil { // a learner refuses
		row.lists = list.Members
	}
	for _, m := range row.lists {
		if HexID(m.ID) == row.ID {
			row.Name = m.Name
		}
	}
	return nil
}

// askReady takes the condition of an endpoint that has no report from /readyz.
func (s Surveyor) askReady(ctx context.Context, row *Row) {
	_, err := s.flags.GetPublic(ctx, s.secure, row.Endpoint, "/readyz")
	var response *conn.UnhealthyError
	switch {
	case errors.As(err, &response):
		c := conditionOf(response.Reason())
		row.conditions = slices.Insert(row.conditions, 0, c)
		if row.Role == unknownRole && c.Code == reason.AlarmCorrupt {
			row.alarms = []reason.Alarm{{Code: c.Code, Member: "unknown"}}
		} else if row.Role == unknownRole {
			row.conditions = append(row.conditions, noLeader)
		}
	case err != nil && row.Role == unknownRole && row.Denied == nil:
		row.fail(err)
	}
}
