package main

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/holdfast-db/holdfast/internal/reason"
	"github.com/holdfast-db/holdfast/server/api"
)

// ask fills the row of one endpoint, from etcd's RPCs and from the public report.
func (s surveyor) ask(ctx context.Context, row *memberStatus) {
	reports := make(chan *reason.Report, 1)
	go func() { reports <- s.fetchReport(ctx, row.Endpoint) }()
	row.Role = unknownRole
	var denied *loginError
	if err := s.askRPCs(ctx, row); errors.As(err, &denied) {
		row.denied = denied
	} else if err != nil {
		row.fail(err)
	}
	if report := <-reports; report != nil {
		row.addReport(report)
	} else if row.Role == unknownRole || answered(*row) && len(row.conditions) > 0 {
		s.askReady(ctx, row)
	}
}

// askRPCs calls Status and MemberList, which need no quorum. Without a session, askRPCs only
// checks that the endpoint serves gRPC.
func (s surveyor) askRPCs(ctx context.Context, row *memberStatus) error {
	ctx, cancel := context.WithTimeout(ctx, s.flags.timeout)
	defer cancel()
	endpoints := []string{row.Endpoint}
	if s.session == nil {
		d := &diagnosis{endpoint: row.Endpoint, secure: transport(s.secure, endpoints), hasty: true}
		if err := d.try(ctx); ctx.Err() == nil {
			return err
		}
		return d.noAnswer()
	}
	check := s.flags.checkEndpoints(ctx, s.secure, endpoints, true)
	defer check.stop()
	conn, err := s.session.Dial(row.Endpoint)
	if err != nil {
		return check.explain(err)
	}
	defer conn.Close()
	var header metadata.MD
	st, err := pb.NewMaintenanceClient(conn).Status(check.ctx, &pb.StatusRequest{}, grpc.WaitForReady(true), grpc.Header(&header))
	if err != nil {
		return s.session.login.explain(check.explain(err))
	}
	row.addStatus(st, api.LineageOf(header))
	if row.member != nil {
		return nil
	}
	if list, err := pb.NewClusterClient(conn).MemberList(check.ctx, &pb.MemberListRequest{}); err == nil { // a learner refuses
		row.lists = list.Members
	}
	for _, m := range row.lists {
		if hexID(m.ID) == row.ID {
			row.Name = m.Name
		}
	}
	return nil
}

// publicTimeout bounds a request to a public route. A released member that doesn't serve yet
// holds a request for the report instead of refusing it.
const publicTimeout = 2 * time.Second

func (s surveyor) getPublic(ctx context.Context, endpoint, path string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, min(publicTimeout, s.flags.timeout))
	defer cancel()
	return newProber(path, s.secure).get(ctx, endpoint)
}

// fetchReport returns nil if the endpoint has no report: it is down, etcd, a proxy or a released member.
func (s surveyor) fetchReport(ctx context.Context, endpoint string) *reason.Report {
	var report reason.Report
	if body, err := s.getPublic(ctx, endpoint, reason.ReportPath); err != nil || json.Unmarshal(body, &report) != nil || report.Name == "" {
		return nil
	}
	return &report
}

// askReady takes the condition of an endpoint that has no report from /readyz.
func (s surveyor) askReady(ctx context.Context, row *memberStatus) {
	_, err := s.getPublic(ctx, row.Endpoint, "/readyz")
	var response *unhealthyError
	switch {
	case errors.As(err, &response):
		c := conditionOf(response.reason())
		row.conditions = slices.Insert(row.conditions, 0, c)
		if row.Role == unknownRole && c.Code == reason.AlarmCorrupt {
			row.alarms = []reason.Alarm{{Code: c.Code, Member: "unknown"}}
		} else if row.Role == unknownRole {
			row.conditions = append(row.conditions, noLeader)
		}
	case err != nil && row.Role == unknownRole && row.denied == nil:
		row.fail(err)
	}
}

// readsWithQuorum reports whether a linearizable read succeeds at the endpoint.
func (s surveyor) readsWithQuorum(ctx context.Context, row *memberStatus) bool {
	if row.reported || s.session == nil {
		_, err := s.getPublic(ctx, row.Endpoint, "/readyz/linearizable_read")
		return err == nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.flags.timeout)
	defer cancel()
	conn, err := s.session.Dial(row.Endpoint)
	if err != nil {
		return false
	}
	defer conn.Close()
	_, err = pb.NewClusterClient(conn).MemberList(ctx, &pb.MemberListRequest{Linearizable: true})
	return err == nil
}
