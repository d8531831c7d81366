package status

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
func (s Surveyor) checkReads(ctx context.Context, rows []Row) {
	seen := slices.Clone(rows)
	EachRow(rows, func(r *Row) {
		if !r.appearsToServe() {
			return
		}
		rival := func(other Row) bool {
			return r.LeaderID != "" && other.LeaderID != "" && other.LeaderID != r.LeaderID && !r.foreignTo(other)
		}
		err := s.read(ctx, r)
		r.readPassed = err == nil
		if err == errReadUntested || err == nil && !slices.ContainsFunc(seen, rival) {
			return
		}
		again := Row{Endpoint: r.Endpoint, Member: r.Member}
		s.ask(ctx, &again)
		if err == nil {
			r.confirmed = again.LeaderID == r.LeaderID && again.Term == r.Term
			return
		}
		r.readErr = err
		if !Answered(*r) && !errors.As(r.Problem, &conn.AnswerError{}) { // with users, the Status RPC can need the leader too
			r.Problem = nil
			r.setRole(r.Member != nil && r.Member.IsLearner)
		}
		if Answered(again) && again.ID == r.ID { // the member may have lost its leader, or found the cause
			r.LeaderID, r.Role, r.conditions, r.Links = again.LeaderID, again.Role, again.conditions, again.Links
		}
	})
}

// appearsToServe reports whether the member accepts clients and has a leader, or hides its state
// from this user.
func (r *Row) appearsToServe() bool {
	return r.LeaderID != "" && r.Term != 0 || r.Role == unknownRole && len(r.conditions) == 0
}

// read performs a linearizable read that needs no permission for any key. The probe needs no login
// and works on learners, but proxies, gRPC-only URLs and older versions of etcd lack it.
func (s Surveyor) read(ctx context.Context, row *Row) error {
	ctx, cancel := context.WithTimeout(ctx, s.flags.Timeout)
	defer cancel()
	err := errReadUntested
	if !row.Reported && s.session != nil && row.Denied == nil && row.Role != "learner" {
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

func (s Surveyor) readByRPC(ctx context.Context, endpoint string) error {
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

func (s Surveyor) readByProbe(ctx context.Context, row *Row) error {
	err := conn.NewProber("/readyz/linearizable_read", s.secure).Ask(ctx, row.Endpoint)
	var response *conn.UnhealthyError
	switch {
	case errors.As(err, &response) && response.Code == http.StatusServiceUnavailable:
		return errors.New(response.Reason())
	case err == nil, row.Reported && response == nil:
		return err
	}
	return errReadUntested
}
