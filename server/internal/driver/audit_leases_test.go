package driver

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
)

func TestLeaseLinesAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		a := newAudit(slog.New(slog.NewTextHandler(&log, nil)))
		a.commit = 1
		revision := int64(0)
		expire := func(n int, key string, kind replica.RenewalKind) {
			for range n {
				revision++
				a.leaseEnded(state.LeaseEnd{Expired: true, Keys: 1, FirstKey: []byte(key), Revision: revision, Index: uint64(revision)}, replica.LastRenewal{Kind: kind})
			}
		}
		want := func(lines int, text string) {
			t.Helper()
			synctest.Wait()
			if got := strings.Count(log.String(), "\n"); got != lines || !strings.Contains(log.String(), text) {
				t.Fatalf("%d lines, want %d with %q:\n%.2000s", got, lines, text, &log)
			}
			log.Reset()
		}
		expire(1, "replayed", replica.NeverRenewed)
		want(0, "")
		expire(100_000, "cache", replica.NeverRenewed)
		expire(1, "service", replica.RenewedAt)
		time.Sleep(leaseLineInterval)
		want(102, "expired=99900 revoked=0 first-revision=102 last-revision=100001")
		for range 3600 { // an hour of steady expiries
			expire(50, "cache", replica.NeverRenewed)
			time.Sleep(time.Second)
			synctest.Wait()
		}
		want(2*360, "key=cache")
		time.Sleep(leaseLinesBurst * leaseLineInterval)
		synctest.Wait()
		if a.leases.timer != nil {
			t.Error("the timer runs although no lease ends")
		}
		expire(101, "cache", replica.NeverRenewed)
		a.leases.close()
		want(101, "expired=1 ")
	})
}
