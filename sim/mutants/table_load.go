package main

// timedTable is the package whose test measures bystanders beside a busy client.
const timedTable = "./sim/internal/timed"

// loadMutants let one client's load harm the other clients.
var loadMutants = []mutant{
	{id: "161a", name: "a renewal is refused because too many entries are unapplied", edits: []edit{
		{"member/replica/writes.go", " && kind != KeepAlive && ", " && "},
	}, tests: "./sim", run: "TestRenewalBehindUnappliedEntries"},
	{id: "161b", name: "a renewal is refused because too many writes are pending", edits: []edit{
		{"member/replica/writes.go", "pending, limit = c.PendingReads(), 2*limit", "pending = max(pending, c.PendingReads())"},
	}},
	{id: "161c", name: "a lease expires while its renewal waits on the leader", edits: []edit{
		{"member/internal/expiry/expire.go", "		l.deferRenewed(due)\n", ""},
	}},
	{id: "161d", name: "a renewal overtakes an unapplied revocation of its lease", edits: []edit{
		{"member/replica/renewals.go", "r.unrevoked = !revoked && ", "r.unrevoked = (revoked || !revoked) && "},
	}, tests: "./sim", run: "TestRenewalBehindUnappliedRevocation"},
	{id: "161e", name: "a follower with a hung disk refuses renewals", edits: []edit{
		{"member/replica/writes.go", "c.Stranded() && !c.forwardsWhileStranded(r)", "c.Stranded()"},
	}, faults: "hung-sync"},
	{id: "161f", name: "a confirmed renewal waits for all committed entries", edits: []edit{
		{"member/replica/apply_actor.go", "		a.renewEarly(&ev, out)\n", ""},
	}, tests: "./member/replica", run: "Renewal"},
	{id: "162a", name: "all clients of a member share one flow", edits: []edit{
		{"member/internal/admission/flow.go", "	if f == nil {\n", "	if f == nil || c != nil {\n"},
	}, tests: timedTable, run: "TestTable/^small_puts/leader"},
	{id: "162b", name: "writes are admitted without a limit on their cost", edits: []edit{
		{"member/internal/admission/lanes.go", "if c.main.cost.get() >= costMax || ", "if "},
	}, tests: timedTable, run: "TestTable/^comparisons/leader"},
	{id: "162d", name: "writes are admitted without a limit on their bytes", edits: []edit{
		{"member/internal/window/bytes.go", "	if inFlight >= w.size {\n", "	if inFlight < 0 {\n"},
	}, tests: timedTable, run: "TestTable/^large_puts/leader"},
	{id: "162c", name: "expiries are issued without regard to their cost", edits: []edit{
		{"member/internal/expiry/expire.go", " && l.pace.debt < 0", ""},
	}, tests: timedTable, run: "TestTable/^mass_expiry"},
}
