package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

// errReadUntested means that an endpoint offers this user no linearizable read.
var errReadUntested = errors.New("no linearizable read is available")

// checkReads sends a linearizable read to each member that has a leader: heartbeats may arrive
// although requests don't reach the leader.
//
// The read also distinguishes a split brain from an election during the survey. Once two leaders
// have been seen, a deposed leader can't complete a linearizable read in its old term.
func (s surveyor) checkReads(ctx context.Context, rows []memberStatus) {
	seen := slices.Clone(rows)
	eachRow(rows, func(r *memberStatus) {
		if !r.appearsToServe() {
			return
		}
		rival := func(other memberStatus) bool {
			return r.leader != "" && other.leader != "" && other.leader != r.leader && !r.foreignTo(other)
		}
		err := s.read(ctx, r)
		r.readPassed = err == nil
		if err == errReadUntested || err == nil && !slices.ContainsFunc(seen, rival) {
			return
		}
		again := memberStatus{Endpoint: r.Endpoint, member: r.member}
		s.ask(ctx, &again)
		if err == nil {
			r.confirmed = again.leader == r.leader && again.Term == r.Term
			return
		}
		r.readErr = err
		if !answered(*r) && !errors.As(r.problem, &conn.AnswerError{}) { // with users, the Status RPC can need the leader too
			r.problem = nil
			r.setRole(r.member != nil && r.member.IsLearner)
		}
		if answered(again) && again.ID == r.ID { // the member may have lost its leader, or found the cause
			r.leader, r.Role, r.conditions, r.Links = again.leader, again.Role, again.conditions, again.Links
		}
	})
}

// appearsToServe reports whether the member accepts clients and has a leader, or hides its state
// from this user.
func (r *memberStatus) appearsToServe() bool {
	return r.leader != "" && r.Term != 0 || r.Role == unknownRole && len(r.conditions) == 0
}

// read performs a linearizable read that needs no permission for any key. The probe needs no login
// and works on learners, but proxies, gRPC-only URLs and older versions of etcd lack it.
func (s surveyor) read(ctx context.Context, row *memberStatus) error {
	ctx, cancel := context.WithTimeout(ctx, s.flags.Timeout)
	defer cancel()
	err := errReadUntested
	if !row.reported && s.session != nil && row.denied == nil && row.Role != "learner" {
		err = s.readByRPC(ctx, row.Endpoint)
	}
	if err == errReadUntested {
		err = s.readByProbe(ctx, row)
	}
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("no response within %v", s.flags.Timeout)
	}
	return err
}

func (s surveyor) readByRPC(ctx context.Context, endpoint string) error {
	conn, err := s.session.Dial(endpoint)
	if err != nil {
		return err
	}
	defer conn.Close()
	_, err = pb.NewClusterClient(conn).MemberList(ctx, &pb.MemberListRequest{Linearizable: true})
	switch status.Code(err) {
	case codes.OK:
		return nil
	case codes.Unavailable, codes.DeadlineExceeded, codes.Unknown:
		return errors.New(status.Convert(err).Message())
	}
	return errReadUntested // the request was refused, for example for lack of permission
}

func (s surveyor) readByProbe(ctx context.Context, row *memberStatus) error {
	err := conn.NewProber("/readyz/linearizable_read", s.secure).Ask(ctx, row.Endpoint)
	var response *conn.UnhealthyError
	switch {
	case errors.As(err, &response) && response.Code == http.StatusServiceUnavailable:
		return errors.New(response.Reason())
	case err == nil, row.reported && response == nil:
		return err
	}
	return errReadUntested
}
