package main

// idleMutants let a member sleep through ticks that have work, or misjudge the work of an event.
var idleMutants = []mutant{
	{id: "160a", name: "a leader sleeps through a heartbeat", edits: []edit{
		{"raft/ext_idle.go", "	return next - 1\n", "	return next\n"},
	}},
	{id: "160b", name: "a leader sleeps through the expiry of a lease", edits: []edit{
		{"member/internal/expiry/lessor.go", "l.deadlines.queue.Min(); ok {", "l.deadlines.queue.Min(); ok && false {"},
	}},
	{id: "160c", name: "the ticks through which an actor slept count as a stall", tests: "./server/internal/driver", run: "TestIdleActorsSleepThroughTicks", edits: []edit{
		{"server/internal/driver/clock.go", "passed > 1 && c.sleeping();", "false;"},
	}},
	{id: "160d", name: "a compaction or a range delete counts as a short event", edits: []edit{
		{"member/replica/inline_events.go", " || !state.Short(e.Data) {", " && !state.Short(e.Data) {"},
	}},
}
