package cluster

import "time"

// The figures of the handout.
const (
	// finishWithin is the time for an operation without faults.
	finishWithin = 5 * second
	// rememberFor is the time from the beginning of a client's write for which its next write must have a result.
	rememberFor = 10 * second
	// A machine may hold sizeBase bytes, and sizePerEntry bytes for each entry of the last forgetAfter.
	forgetAfter  = 30 * second
	sizeBase     = 2048
	sizePerEntry = 512
	// clockSpread is the largest difference between two members' clocks.
	clockSpread = second
	// requestsPerSecondMax applies to each client.
	requestsPerSecondMax = 2000
	// getsPerEntry is the least number of Gets for each entry in the stage "reads".
	getsPerEntry = 10
)

// plan holds the settings of a run. All chances are percentages.
type plan struct {
	number int // of the run in its check, from 0
	size   int // the number of members

	// Each of the regular clients performs this number of operations, with pauses.
	regulars, operations int
	pause                span
	// A visitor performs one or two operations, and leaves. The visitors arrive at even intervals.
	visitors   int
	visitEvery time.Duration
	// lastVisitors arrive together, just before the phase in which all sessions expire.
	lastVisitors int
	// steady adds a client that writes every few seconds, so that the log's time advances.
	steady bool

	keys       int
	gets, puts int // the chances of these kinds; the other operations are appends
	texts      texts
	// firstID is the first client's ID, and idStep is the distance to the next ID.
	firstID, idStep uint64

	network
	// strikes is the chance that one of the faults follows a request's arrival at the leader.
	strikes int
	faults  []fault
	// silentMinority takes a minority, with the leader, out of service when the faults end.
	silentMinority bool
	// faultsFor limits the phase with faults.
	faultsFor time.Duration

	// auditEvery is the number of entries between two tests of Snapshot and Restore; 0 means that the run calls neither.
	auditEvery int
	// snapshotEvery is the number of entries between two snapshots of a member.
	snapshotEvery int
	// expires adds a last phase in which all sessions expire. measured applies the limit on a machine's size.
	expires, measured bool
	// logless applies the limit on the entries for Gets.
	logless bool
}

// network has the chances of the faults between clients and members.
type network struct {
	lostRequests, lostResponses int
	duplicates                  int
	// late delays a message by up to lateBy.
	late   int
	lateBy time.Duration
	// oldRequests and oldResponses are the chances that a new request comes with a copy of any earlier message.
	oldRequests, oldResponses int
	// cutOffs is the chance that a client loses its connection for cutFor, just before a response. Half of
	// that chance applies to each request.
	cutOffs int
	cutFor  span
	// departures is the chance that a visitor leaves in the middle of an operation, just before a response.
	departures int
}

// basePlan has no faults. The runs of a check grow with their number, from 0, so that the first failure is short.
func basePlan(d dice, number int) plan {
	growth := min(number, 6)
	return plan{
		number:   number,
		size:     pick(d, 3, 3, 5),
		regulars: 1 + (growth+1)/2, operations: 3 + 2*growth,
		pause: span{millisecond, pick[time.Duration](d, 2, 10, 100) * millisecond},
		keys:  1 + d.IntN(2), gets: pick(d, 15, 40), puts: pick(d, 0, 15, 30),
		idStep:    pick[uint64](d, 1, 10, 1<<32),
		firstID:   pick[uint64](d, 1, 1<<53-1<<44),
		faultsFor: 8 * second,
	}
}

// someOf returns one of the chances, or 0 in every third run: one fault can hide the harm of another.
func someOf(d dice, chances ...int) int {
	if d.chance(33) {
		return 0
	}
	return pick(d, chances...)
}

func (p *plan) mixNetwork(d dice) {
	p.lostRequests = someOf(d, 5, 20)
	p.lostResponses = someOf(d, 10, 40)
	p.duplicates = someOf(d, 10, 30)
	p.late = someOf(d, 5, 20)
	p.lateBy = pick(d, 20*millisecond, 300*millisecond, 2*second)
	p.oldRequests = someOf(d, 10, 40)
	p.oldResponses = someOf(d, 10, 40)
}

func (p *plan) mixFaults(d dice) {
	p.strikes = pick(d, 5, 20)
	p.faults = []fault{crashLeader, isolateLeader, crashAll, crashFollower, isolateFollower}
	p.silentMinority = d.chance(50)
}

func (p *plan) mixTexts(d dice) { p.texts = pick(d, plainTexts, plainTexts, oddTexts, repeatedTexts) }

func (p *plan) takeSnapshots(d dice) {
	p.auditEvery = pick(d, 1, 2, 7)
	p.snapshotEvery = pick(d, 1, 4, 12)
}

// slowDown makes the clients pause for so long that sessions expire.
func (p *plan) slowDown(d dice, pause span) {
	p.takeSnapshots(d)
	p.pause = pause
	p.operations = min(p.operations, 8)
	p.steady = d.chance(60)
	p.expires = true
	p.faultsFor = 3 * time.Minute
}

// measure keeps the keys and values small, so that the table dominates a machine's size.
func (p *plan) measure() {
	p.measured = true
	p.expires = true
	p.texts = plainTexts
	p.puts = 40
	p.faultsFor = 24 * time.Hour
}
