package waitlimit

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/peer"

	"github.com/holdfast-db/holdfast/server/internal/budget"
)

// Package api tests the limit with its logins and each transport, and package front with etcd's client.

func newConn(t *testing.T) context.Context {
	return peer.NewContext(t.Context(), &peer.Peer{LocalAddr: &budget.Addr{Conn: new(budget.Conn)}})
}

func TestAttemptContinuesItsConnectionsWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn, otherConn := newConn(t), newConn(t)
		l := New(time.Second)
		waitedBefore := func(ctx context.Context) time.Duration {
			a := l.newAttempt(ctx)
			defer a.close()
			a.start(a.key(afterRefusal, 0))
			waited := time.Since(a.began)
			_ = a.refused(rpctypes.ErrGRPCStopped, a.key(afterRefusal, 0))
			return waited
		}
		waitedBefore(conn)
		time.Sleep(retryGap / 2)
		if waited := waitedBefore(otherConn); waited != 0 {
			t.Fatalf("another connection's first attempt continues a wait of %v", waited)
		}
		if waited := waitedBefore(conn); waited != retryGap/2 {
			t.Errorf("the second attempt continues a wait of %v, want %v", waited, retryGap/2)
		}
	})
}

func TestOpenWaitsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := New(time.Second)
		refuse := func(lease int64) (final bool) {
			a := l.newAttempt(t.Context())
			defer a.close()
			a.start()
			return errors.As(a.refused(rpctypes.ErrGRPCStopped, a.key(afterRenewal, lease)), new(finalError))
		}
		for lease := range int64(openWaitsMax) {
			l.record(time.Now(), waitKey{lease: lease})
		}
		if !refuse(1) {
			t.Error("a refusal that can't be recorded is transient, want a final error")
		}
		<-time.After(2 * retryGap)
		if final := refuse(1); final || len(l.open) != 1 {
			t.Errorf("final = %v with %d open waits, want a transient error and one wait", final, len(l.open))
		}
	})
}
