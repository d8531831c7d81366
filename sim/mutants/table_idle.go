package main

// idleMutants let a member sleep through ticks that have work.
var idleMutants = []mutant{
	{id: "160a", name: "a leader sleeps through a heartbeat", edits: []edit{
		{"raft/idle.go", "	return next - 1\n", "	return next\n"},
	}},
	{id: "160b", name: "a leader sleeps through the expiry of a lease", edits: []edit{
		{"server/replica/idle.go", "a.lessor.queue.Min(); ok {", "a.lessor.queue.Min(); ok && false {"},
	}},
	{id: "160c", name: "the ticks through which an actor slept count as a stall", tests: "./server/internal/member", run: "TestIdleActorsSleepThroughTicks", edits: []edit{
		{"server/internal/member/clock.go", "passed > 1 && c.sleeping();", "false;"},
	}},
}
