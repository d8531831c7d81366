package api

import (
	"context"
	"fmt"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-db/holdfast/member/state"
)

// contendedBackend lets another client act before each proposal and each linearizable read.
type contendedBackend struct {
	*fakeBackend
	before func()
}

func (b contendedBackend) Propose(ctx context.Context, body state.Body) (*state.Result, error) {
	b.before()
	return b.fakeBackend.Propose(ctx, body)
}

func (b contendedBackend) View(ctx context.Context, linearizable bool) (*state.View, error) {
	if linearizable {
		b.before()
	}
	return b.fakeBackend.View(ctx, linearizable)
}

// newLongList returns a store, and a transaction that writes while the key "b" is "0", and otherwise lists many keys.
func newLongList(t *testing.T) (*tester, *pb.TxnRequest) {
	s := newTester(t)
	for i := range longListKeys {
		s.put(fmt.Sprintf("k%04d", i), "v")
	}
	s.put("b", "0")
	return s, &pb.TxnRequest{
		Compare: []*pb.Compare{{Key: []byte("b"), Target: pb.Compare_VALUE, TargetUnion: &pb.Compare_Value{Value: []byte("0")}}},
		Success: ops(put("b", "0")),
		Failure: ops(listTo("l")),
	}
}

// The oracle runs the same transaction without a reservation, and so without a prediction.
func TestWrongPredictionChangesNoResult(t *testing.T) {
	s, listInElse := newLongList(t)
	oracle, listInThen := newLongList(t)
	listInThen.Compare[0].Result = pb.Compare_NOT_EQUAL
	listInThen.Success, listInThen.Failure = listInThen.Failure, listInThen.Success
	set := func(value int) {
		s.put("b", fmt.Sprint(value))
		oracle.put("b", fmt.Sprint(value))
	}
	for _, txn := range []*pb.TxnRequest{listInElse, listInThen} {
		for changes, wantRows := range []int64{0, longListKeys, longListKeys, longListKeys} {
			set(0)
			attempts := 0
			svc := NewService(contendedBackend{s.b, func() {
				attempts++
				if attempts <= changes {
					set(attempts % 2)
				}
			}})
			memory := NewResponses(100<<20, 0, time.Second).newReservation(bg)
			got, err := svc.Txn(context.WithValue(bg, reservationKey{}, memory), txn)
			if err != nil || !proto.Equal(got, oracle.txn(txn)) {
				t.Errorf("%d changes: the response differs from the oracle's; error %v", changes, err)
			}
			rows := memory.rows.Bytes() / keyBytes
			memory.Release()
			if rows != wantRows || attempts != min(changes+1, 3) || memory.all.Held() != 0 {
				t.Errorf("%d changes: %d attempts, %d rows reserved, %d bytes never released", changes, attempts, rows, memory.all.Held())
			}
		}
	}
}

func TestPredictionKeepsRefusals(t *testing.T) {
	s, txn := newLongList(t)
	run := func(ctx context.Context, txn *pb.TxnRequest) error {
		memory := NewResponses(100<<20, 1000, time.Second).newReservation(ctx)
		_, err := s.svc.Txn(context.WithValue(ctx, reservationKey{}, memory), txn)
		return err
	}
	if err := run(bg, withBranch(txn, true, ops(put("x", ""), listTo("k0100")))); status.Code(err) != codes.ResourceExhausted {
		t.Errorf("both branches exceed the limit on responses: %v", err)
	}
	s.authOn()
	if err := run(as("bob"), txn); err != rpctypes.ErrGRPCPermissionDenied {
		t.Errorf("the user may not read the untaken list: %v", err)
	}
}
