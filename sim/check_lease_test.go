package sim

import "testing"

// Seeds rarely renew a lease while the leader has more unapplied entries than ApplyGapMax (L6).
func TestRenewalBehindUnappliedEntries(t *testing.T) {
	wantScenarioPasses(t, `nodes 3
set Replica.ApplyGapMax 1
campaign 1
expect leader 1
lease session 2s
put owner a lease session
stall 1 apply 500ms
put x 1 on 2
put x 2 on 2
renew 1 lease 1
wait 2s
expect value owner a within 10ms
`)
}

// A follower acknowledges a revocation that the leader's apply actor has no credit for. A renewal then reaches that
// actor first, and must not succeed (L4).
func TestRenewalBehindUnappliedRevocation(t *testing.T) {
	wantScenarioPasses(t, `nodes 3
set Replica.ApplyBytesMax 1
campaign 1
expect leader 1
lease session 5s
stall 1 apply 500ms
put x 1 on 2
revoke session on 2
renew 1 lease 1
wait 1s
`)
}
