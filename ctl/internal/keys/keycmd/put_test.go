package keycmd

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/test/clitest"
)

func pipeText(t *testing.T, text string) {
	file := filepath.Join(t.TempDir(), "input")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	clitest.Pipe(t, file)
}

func TestRawValueIsExact(t *testing.T) {
	start(t)
	t.Setenv("HOLDFAST_WRITE_OUT", "json") // a default, which --raw overrides
	for _, value := range []string{"workers=8\n", "", "\xff\x00%s"} {
		pipeText(t, value)
		holdfast.Expect(t, "put k", 0)
		if got := holdfast.Expect(t, "get k --raw", 0); got != value {
			t.Errorf("got %q, want %q", got, value)
		}
	}
	holdfast.Expect(t, "get missing --raw", cli.ExitNo, "no such key")
}

func TestLeaseInJSONSuitsTheLeaseCommands(t *testing.T) {
	c := start(t)
	id := must(c.Grant(t.Context(), 3600)).ID
	must(c.Put(t.Context(), "k", "v", clientv3.WithLease(id)))
	holdfast.Expect(t, "get k -o json", 0, fmt.Sprintf(`"lease":%d,"lease_id":"%[1]x"`, id))
}

func TestOversizedValueNamesTheLimit(t *testing.T) {
	c := start(t)
	for size, want := range map[int]string{1_600_000: "(1600001 bytes) exceed", 3_000_000: "(3000001 bytes) exceed", valueBytesMax + 1: "more than 32 MiB"} {
		pipeText(t, strings.Repeat("x", size))
		holdfast.Expect(t, "put k --ttl 1h", cli.ExitNo, want, "--max-request-bytes")
	}
	if leases := must(c.Leases(t.Context())).Leases; len(leases) != 0 {
		t.Errorf("refused puts left %d leases, want none", len(leases))
	}
}

func TestRenewReusesOnlyTheKeysOwnLease(t *testing.T) {
	c := start(t, "k")
	put := func(flags string) string {
		words := strings.Fields(holdfast.Expect(t, "put k v "+flags, 0, " lease "))
		return words[len(words)-1]
	}
	first := put("--ttl 1h --renew")
	if again := put("--ttl 1h --renew"); again != first {
		t.Errorf("got the lease %s, want the key's lease %s", again, first)
	}
	second := put("--ttl 2h --renew")
	if second == first {
		t.Error("a lease with another TTL was reused, want a new lease")
	}
	holdfast.Expect(t, "put other v --lease "+second, 0)
	if put("--ttl 2h --renew") == second {
		t.Error("a lease with another key was reused, want a new lease")
	}
	if leases := must(c.Leases(t.Context())).Leases; len(leases) != 3 {
		t.Errorf("%d leases remain, want all 3", len(leases))
	}
}

// observedLeases counts renewals, and can revoke a lease just before its renewal.
type observedLeases struct {
	clientv3.Lease
	renewals int
	revoke   bool
}

func (o *observedLeases) KeepAliveOnce(ctx context.Context, id clientv3.LeaseID) (*clientv3.LeaseKeepAliveResponse, error) {
	o.renewals++
	if o.revoke {
		must(o.Revoke(ctx, id))
	}
	return o.Lease.KeepAliveOnce(ctx, id)
}

func TestRenewalFollowsTheWrite(t *testing.T) {
	c, ctx := start(t), t.Context()
	holdfast.Expect(t, "put k a --ttl 1h", 0, "revision 2")
	leases := &observedLeases{Lease: c.Lease}
	c.Lease = leases
	for _, step := range []struct {
		name     string
		flags    putFlags
		revoke   bool
		err      string
		renewals int // so far
		keys     int64
	}{
		{"false condition", putFlags{compareRevision: true, ifRevision: 1}, false, "nothing was written", 0, 1},
		{"true condition", putFlags{compareRevision: true, ifRevision: 2}, false, "<nil>", 1, 1},
		{"lease ends", putFlags{}, true, "<nil>", 2, 1},
		{"lease ends after a condition", putFlags{ifHeld: "k"}, true, "its lease ended", 3, 0},
	} {
		step.flags.ttl, leases.revoke = 3600, step.revoke
		if _, err := step.flags.putAndRenew(ctx, c, "k", "b"); !strings.Contains(fmt.Sprint(err), step.err) {
			t.Errorf("%s: got %v, want %s", step.name, err, step.err)
		}
		if leases.renewals != step.renewals {
			t.Errorf("%s: %d renewals, want %d", step.name, leases.renewals, step.renewals)
		}
		wantKeys(t, c, step.keys)
	}
}
