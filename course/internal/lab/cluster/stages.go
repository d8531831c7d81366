package cluster

import "time"

// Stage is a group of checks. Its first check needs the stage's feature.
type Stage struct {
	Name   string
	Checks []Check
}

// Check is a kind of run.
type Check struct {
	Name, About string
	// runs, if not 0, is the number of runs. Any other check has as many runs as its budget allows.
	runs int
	// shares multiplies the budget; 0 means 1.
	shares int
	change func(p *plan, d dice)
}

// Stages lists the stages in the order of the handout.
var Stages = []Stage{
	{"requests", requestChecks},
	{"retries", retryChecks},
	{"snapshots", snapshotChecks},
	{"expiry", expiryChecks},
	{"reads", readChecks},
}

var requestChecks = []Check{
	{Name: "one-client", About: "One client and one member.", runs: 5, change: func(p *plan, _ dice) {
		p.size = 1
		p.regulars = 1
	}},
	{Name: "any-leader", About: "Several clients find the leader among two to five members.", runs: 40, change: func(p *plan, d dice) {
		p.size = 2 + d.IntN(4)
		p.operations = min(p.operations, 5)
	}},
	{Name: "odd-texts", About: "Keys and values with separators and any characters, and empty values.", runs: 15, change: func(p *plan, _ dice) {
		p.texts = oddTexts
	}},
	{Name: "equal-operations", About: "Different operations have the same kind, key and value.", runs: 8, change: func(p *plan, _ dice) {
		p.texts = repeatedTexts
	}},
	{Name: "large-values", About: "Values of up to 1 MiB.", runs: 3, change: func(p *plan, _ dice) {
		p.texts = largeTexts
		if p.number == 1 {
			p.texts = hugeTexts
		}
	}},
}

var retryChecks = []Check{
	{Name: "lost-messages", About: "Requests and responses are lost.", change: func(p *plan, d dice) {
		p.lostRequests = pick(d, 0, 25)
		p.lostResponses = pick(d, 30, 60)
	}},
	{Name: "old-requests", About: "Copies of requests arrive at once, or after any number of later requests.", change: func(p *plan, d dice) {
		p.duplicates = someOf(d, 30)
		p.oldRequests = 50
		p.lostResponses = someOf(d, 30)
	}},
	{Name: "old-responses", About: "Copies of responses and refusals arrive during later operations.", change: func(p *plan, d dice) {
		p.duplicates = someOf(d, 30)
		p.oldResponses = 50
		p.lostRequests = someOf(d, 20)
		p.lostResponses = someOf(d, 20)
		p.mixTexts(d)
	}},
	{Name: "new-leaders", About: "Leaders crash or are cut off around a commit. In the end, a minority stays silent.", change: func(p *plan, _ dice) {
		p.strikes = 20
		p.faults = []fault{crashLeader, isolateLeader}
		p.silentMinority = true
	}},
	{Name: "restarts", About: "All members crash, and new machines apply the whole log again.", change: func(p *plan, d dice) {
		p.strikes = 15
		p.faults = []fault{crashAll}
		p.lostResponses = someOf(d, 20)
	}},
	{Name: "long-outage", About: "The cluster has no majority for up to a minute.", runs: 30, change: func(p *plan, d dice) {
		p.silentMinority = d.chance(80)
		p.regulars = 2
		p.gets = 40
		p.strikes = 40
		p.faults = []fault{loseMajority}
		p.faultsFor = time.Minute
	}},
	{Name: "long-history", About: "A client performs 1,100 operations, and its first requests arrive again.", runs: 1, change: func(p *plan, _ dice) {
		p.size = 1
		p.regulars = 1
		p.operations = 1100
		p.pause = span{millisecond, millisecond}
		p.gets = 5
		p.puts = 20
		p.oldRequests = 20
		p.oldResponses = 60
		p.faultsFor = time.Minute
	}},
	{Name: "random-retries", About: "Random mixtures of these faults.", shares: 3, change: mixAll},
}

var snapshotChecks = []Check{
	{Name: "restored-machines", About: "Machines are restored between a request and its copies.", change: func(p *plan, d dice) {
		p.takeSnapshots(d)
		p.lostResponses = 30
		p.oldRequests = 30
	}},
	{Name: "lagging-members", About: "A member that has fallen behind restores a snapshot, and may become the leader.", change: func(p *plan, d dice) {
		p.takeSnapshots(d)
		p.strikes = 30
		p.faults = []fault{isolateFollower, isolateLeader}
		p.lostResponses = someOf(d, 20)
		p.silentMinority = true
	}},
	{Name: "odd-snapshots", About: "Snapshots hold any characters, and empty values.", change: func(p *plan, d dice) {
		p.takeSnapshots(d)
		p.texts = oddTexts
		p.puts = 40
		p.lostResponses = 30
	}},
	{Name: "large-snapshots", About: "Snapshots hold large values and results.", runs: 4, change: func(p *plan, d dice) {
		p.takeSnapshots(d)
		p.auditEvery = 2
		p.texts = largeTexts
		p.lostResponses = 40
	}},
	{Name: "random-snapshots", About: "Snapshots under the faults of the stage `retries`.", shares: 2, change: func(p *plan, d dice) {
		mixAll(p, d)
		p.takeSnapshots(d)
	}},
}

var expiryChecks = []Check{
	{Name: "departed-clients", About: "1,000 clients come and go, some in the middle of an operation. The machine must shrink.", runs: 1, change: func(p *plan, _ dice) {
		p.measure()
		p.size = 1
		p.visitors = 700
		p.lastVisitors = 300
		p.visitEvery = 400 * millisecond
		p.steady = true
		p.departures = 30
		p.duplicates = 10
		p.auditEvery = 40
	}},
	{Name: "lasting-client", About: "One client writes every 9 s for hours. It must not expire, and the machine must not grow.", runs: 1, change: func(p *plan, _ dice) {
		p.measure()
		p.size = 1
		p.regulars = 1
		p.operations = 2000
		p.gets = 0
		p.pause = span{8 * second, 9800 * millisecond}
		p.auditEvery = 50
	}},
	{Name: "crowd", About: "4,200 new clients arrive while others wait for a lost response. Then all of them expire at once.", runs: 1, change: func(p *plan, _ dice) {
		p.measure()
		p.size = 1
		p.regulars = 12
		p.visitors = 4200 // more than the common limit of 4,096 sessions, and all within one cut-off
		p.visitEvery = millisecond
		p.pause = span{millisecond, 10 * millisecond}
		p.operations = 10
		p.gets = 0
		p.cutOffs = 40
		p.cutFor = span{5 * second, 7 * second}
		p.faultsFor = 9 * second
		p.auditEvery = 2000
	}},
	{Name: "changing-clocks", About: "Leaders with different clocks take turns, while clients pause for just under 10 s.", change: func(p *plan, d dice) {
		p.slowDown(d, pick(d, span{0, second}, span{8 * second, 9700 * millisecond}))
		p.gets = 0
		p.strikes = 50
		p.faults = []fault{crashLeader, isolateLeader, crashAll}
	}},
	{Name: "returning-clients", About: "Clients return after pauses of up to 45 s, and old messages arrive.", shares: 2, change: func(p *plan, d dice) {
		p.slowDown(d, span{0, 45 * second})
		p.measure()
		p.oldRequests = someOf(d, 20, 50)
		p.oldResponses = someOf(d, 30, 60)
		p.duplicates = someOf(d, 30)
		p.lostResponses = someOf(d, 30)
	}},
	{Name: "expired-retries", About: "A write is committed, and its client is cut off until its session may have expired.", shares: 4, change: func(p *plan, d dice) {
		p.slowDown(d, span{millisecond, second})
		p.regulars = 1 + 3*min(p.number, 4)
		p.operations = 3
		p.cutOffs = 30
		p.cutFor = pick(d, span{3 * second, 9 * second}, span{8 * second, 40 * second}, span{15 * second, 35 * second})
		p.oldResponses = someOf(d, 30)
		p.strikes = someOf(d, 30)
		p.faults = []fault{crashLeader}
	}},
	{Name: "random-expiry", About: "Expiry under all earlier faults.", shares: 3, change: mixExpiry},
}

var readChecks = []Check{
	{Name: "unlogged-reads", About: "200 Gets on a reliable network add few entries to the log.", runs: 2, change: func(p *plan, _ dice) {
		p.logless = true
	}},
	{Name: "late-reads", About: "Responses to Gets are lost, late and repeated, while other clients write.", shares: 2, change: func(p *plan, d dice) {
		p.takeSnapshots(d)
		p.mixNetwork(d)
		p.mixTexts(d)
		p.oldResponses = 50
		p.gets = 60
	}},
	{Name: "deposed-readers", About: "Gets reach leaders that crash or are cut off.", change: func(p *plan, d dice) {
		p.takeSnapshots(d)
		p.mixFaults(d)
		p.gets = 60
	}},
	{Name: "idle-readers", About: "Clients read long after their last write.", change: func(p *plan, d dice) {
		p.slowDown(d, span{0, pick[time.Duration](d, 12, 45) * second})
		p.gets = 65
	}},
	{Name: "random-reads", About: "Many Gets under all earlier faults.", shares: 2, change: func(p *plan, d dice) {
		mixExpiry(p, d)
		p.gets = 55
	}},
}

func mixAll(p *plan, d dice) {
	p.mixNetwork(d)
	p.mixTexts(d)
	if d.chance(60) {
		p.mixFaults(d)
	}
}

func mixExpiry(p *plan, d dice) {
	mixAll(p, d)
	p.slowDown(d, span{0, pick[time.Duration](d, 1, 12, 45) * second})
	p.lateBy = pick(d, second, 40*second)
	p.cutOffs = someOf(d, 10)
	p.cutFor = span{second, 40 * second}
	p.visitors = someOf(d, 3, 10)
	p.visitEvery = 7 * second
	p.departures = 20
}
