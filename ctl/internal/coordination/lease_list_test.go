package coordination

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/cli"
)

// awkwardLeases has a lease with forbidden keys, a lease that has ended, and no time for the others.
type awkwardLeases struct{ clientv3.Lease }

func (awkwardLeases) TimeToLive(_ context.Context, id clientv3.LeaseID, withKeys ...clientv3.LeaseOption) (*clientv3.LeaseTimeToLiveResponse, error) {
	switch {
	case id == 1 && len(withKeys) > 0:
		return nil, rpctypes.ErrPermissionDenied
	case id == 1:
		return &clientv3.LeaseTimeToLiveResponse{TTL: 5, GrantedTTL: 9}, nil
	case id == 2:
		return &clientv3.LeaseTimeToLiveResponse{TTL: -1}, nil
	}
	return nil, context.DeadlineExceeded
}

func TestLeaseListSurvivesMissingDetails(t *testing.T) {
	var out, log strings.Builder
	f := leaseFlags{out: &cli.Printer{W: &out}, log: &log}
	err := f.describeLeases(t.Context(), awkwardLeases{}, []clientv3.LeaseStatus{{ID: 1}, {ID: 2}, {ID: 3}, {ID: 4}})
	const want = "1  5s of 9s left, keys that this user can't read\n2  has just ended\n3\n4\n"
	if err != nil || out.String() != want || !strings.Contains(log.String(), "raise --timeout") {
		t.Errorf("got %v:\n%s%s", err, &out, &log)
	}
}

// distantLeases responds after a second.
type distantLeases struct{ clientv3.Lease }

func (distantLeases) TimeToLive(_ context.Context, id clientv3.LeaseID, _ ...clientv3.LeaseOption) (*clientv3.LeaseTimeToLiveResponse, error) {
	time.Sleep(time.Second)
	return &clientv3.LeaseTimeToLiveResponse{TTL: int64(id), GrantedTTL: 999}, nil
}

func TestLeaseListOverlapsRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var leases []clientv3.LeaseStatus
		var out, want strings.Builder
		for id := range clientv3.LeaseID(200) {
			leases = append(leases, clientv3.LeaseStatus{ID: id})
			fmt.Fprintf(&want, "%x  %[1]ds of 999s left, 0 keys\n", int64(id))
		}
		began, f := time.Now(), leaseFlags{out: &cli.Printer{W: &out}}
		err := f.describeLeases(t.Context(), distantLeases{}, leases)
		if err != nil || out.String() != want.String() || time.Since(began) > 4*time.Second {
			t.Errorf("got %v after %v:\n%s", err, time.Since(began), &out)
		}
	})
}
