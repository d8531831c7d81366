package operator

import (
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
)

// arity is the number of machines that an action takes.
type arity int

const (
	noMachine arity = iota
	oneMachine
	twoMachines
	anyMachines
	oneOrTwoMachines
	someDials
)

// action is a verb of the notation. An action that does not apply, such as the remount of a
// mounted volume, does nothing.
type action struct {
	verb   string
	arity  arity
	weight int // in random sequences
	do     func(*world, step)
}

var actions = []action{
	{"stop", anyMachines, 6, disable(shutdown)},
	{"kill", anyMachines, 2, disable(killed)},
	{"unplug", anyMachines, 3, disable(powerCut)},
	{"start", anyMachines, 14, each(func(m *machine) { m.enabled = m.listed != 0 })},
	{"restart", anyMachines, 3, each(func(m *machine) { m.halt(shutdown) })},
	{"fuse", anyMachines, 5, each(func(m *machine) { m.fuse = 1 + m.w.rand.IntN(fuseMax) })},
	{"put", noMachine, 5, (*world).put},
	{"write", noMachine, 2, (*world).fill},
	{"copy", anyMachines, 5, each(func(m *machine) { m.copy = m.volume.clone() })},
	{"wipe", anyMachines, 5, offline(each((*machine).wipe))},
	{"revert", anyMachines, 8, offline(each((*machine).revert))},
	{"unmount", anyMachines, 3, offline(each((*machine).unmount))},
	{"remount", anyMachines, 4, offline(each((*machine).remount))},
	{"swap", twoMachines, 1, offline((*world).swap)},
	{"force", oneMachine, 2, each((*machine).forceNewCluster)},
	{"restore", anyMachines, 1, each((*machine).restore)},
	{"recover", oneMachine, 1, each((*machine).recoverCluster)},
	{"set-aside", anyMachines, 1, each((*machine).setAside)},
	{"add", oneMachine, 4, each((*machine).add)},
	{"remove", oneMachine, 2, each((*machine).remove)},
	{"lead", oneMachine, 1, each((*machine).lead)},
	{"isolate", anyMachines, 4, (*world).partition},
	{"heal", noMachine, 4, (*world).partition},
	{"revert-wal", anyMachines, 0, offline(each((*machine).revertWAL))},
	{"revert-superblock", anyMachines, 0, offline(each((*machine).revertSuperblock))},
	{"revert-snapshots", anyMachines, 0, offline(each((*machine).revertSnapshots))},
	{"overwrite", anyMachines, 0, offline(each((*machine).overwrite))},
	{"damage-snapshots", anyMachines, 0, offline(each((*machine).damageSnapshots))},
	{"damage-entry", anyMachines, 0, offline(each((*machine).damageEntry))},
	{"lose-keys", anyMachines, 0, offline(each((*machine).loseKeys))},
	{"set-aside-killed", anyMachines, 0, each((*machine).setAsideKilled)},
	{"force-unattended", oneMachine, 0, each((*machine).forceUnattended)},
	{"terminate", anyMachines, 0, each((*machine).terminate)},
	{"misdirect", oneMachine, 0, each((*machine).misdirect)},
	{"mistype-list", anyMachines, 0, reconfigure((*machine).mistypeList)},
	{"mistype-token", anyMachines, 0, reconfigure(func(m *machine) { m.otherToken = true })},
	{"set-existing", anyMachines, 0, reconfigure(func(m *machine) { m.existing = true })},
	{"expect-majority", anyMachines, 0, reconfigure(func(m *machine) { m.expect = m.w.sequence.members/2 + 1 })},
	{"follow-advice", noMachine, 0, (*world).followAdvice},
	{"block", someDials, 0, (*world).block},
	{"move", anyMachines, 0, each((*machine).move)},
	{"vouch", oneMachine, 0, each((*machine).vouch)},
	{"clone", oneOrTwoMachines, 0, (*world).clone},
	{"update", oneOrTwoMachines, 0, (*world).update},
	{"connected", noMachine, 0, (*world).checkNetwork},
	{"ready", anyMachines, 0, func(w *world, st step) { w.awaitVotes(st.targets) }},
	{"serves", anyMachines, 0, expect("does not serve", (*machine).serving)},
	{"refuses", anyMachines, 0, expect("serves", func(m *machine) bool { return !m.serving() })},
	{"closed", anyMachines, 0, expect("admits a stranger", func(m *machine) bool { return m.serving() && !m.process.admitsStranger() })},
	{"complete", anyMachines, 0, expect("does not serve every write of the first lineage", (*machine).complete)},
}

// fuseMax exceeds the number of disk changes in a start that sets data aside.
const fuseMax = 80

func actionNamed(verb string) *action {
	if i := slices.IndexFunc(actions, func(a action) bool { return a.verb == verb }); i >= 0 {
		return &actions[i]
	}
	return nil
}

func each(do func(*machine)) func(*world, step) {
	return func(w *world, st step) {
		for _, m := range w.pick(st.targets) {
			do(m)
		}
	}
}

func disable(how ending) func(*world, step) {
	return each(func(m *machine) {
		m.enabled = false
		m.halt(how)
	})
}

// cancelWithin allows for the requests to peers that precede the next pause of a start. The simulator doesn't cancel them.
const cancelWithin = time.Minute

// terminate is a stop that lets a start in progress return by itself, as after SIGTERM.
func (m *machine) terminate() {
	m.enabled = false
	if p := m.process; p != nil && p.Started == nil {
		p.host.Cancel()
		if !m.w.runUntil(cancelWithin, func() bool { return p.ended || p.Started != nil }) {
			m.w.fail(uncanceled, "%v still waits %v after its start was canceled", m, cancelWithin)
		}
	}
	m.halt(shutdown)
}

func expect(otherwise string, holds func(*machine) bool) func(*world, step) {
	return func(w *world, st step) {
		w.eventually(func() *Failure {
			for _, m := range w.pick(st.targets) {
				if !holds(m) {
					return failure(unexpected, "%v %s, contrary to the sequence", m, otherwise)
				}
			}
			return nil
		})
	}
}

func (m *machine) complete() bool {
	acks := m.w.acks
	return m.serving() && !slices.ContainsFunc(acks, func(a *ack) bool {
		return a.entry.lineage == acks[0].entry.lineage && !a.entry.agrees(m.process.applied)
	})
}

// put submits a read and a write to every member, without waiting for the responses.
func (w *world) put(step) {
	for _, p := range w.accessible() {
		p.read(func(bool) {})
		p.write(nil, func(bool) {})
	}
}

// fill writes through every leader until absent members need a snapshot.
func (w *world) fill(step) {
	value := make([]byte, w.machines[0].config().SnapshotLogBytesMin)
	for range 4 {
		for _, p := range w.accessible() {
			if p.Replica.Core.Status().Leader == p.Config.Member {
				p.write(value, func(bool) {})
			}
		}
		w.runFor(tick)
	}
}

// partition separates the targets from the other machines.
func (w *world) partition(st step) {
	for _, m := range w.machines {
		m.side = 0
		if st.targets.has(m.number) {
			m.side = 1
		}
	}
	w.rewired, w.disturbed = w.now, w.now
}

// forceNewCluster restarts the member with --force-new-cluster, and leaves the flag in place.
func (m *machine) forceNewCluster() {
	if m.listed != 0 {
		m.halt(shutdown)
		m.force, m.enabled = true, true
	}
}

// forceUnattended is like forceNewCluster, but nobody reads the first refusal.
func (m *machine) forceUnattended() {
	m.forceNewCluster()
	m.unattended = true
}

func (p *process) changeMember(c replica.MemberChange) bool {
	return p.request(replica.Request{Kind: replica.ChangeMember, Body: replica.AppendMemberChange(nil, c)})
}

// add makes the machine a new member of the first cluster that does not list its address. The
// machine starts on an empty disk, with the flags that `member add` prints.
func (m *machine) add() {
	w := m.w
	for _, p := range w.accessible() {
		if _, listed := p.applied.rowAt(m); listed || p.machine == m {
			continue
		}
		w.added++
		if !p.changeMember(replica.MemberChange{Op: replica.AddMember, ID: raft.NodeID(w.added<<4 | m.number), URLs: []string{m.url}}) {
			return
		}
		if m.listed != 0 {
			offline(each((*machine).wipe))(w, step{targets: only(m.number)})
		}
		m.listed, m.existing, m.force, m.enabled = only(m.number), true, false, true
		for _, row := range p.applied.config.Members {
			m.listed |= only(w.machineAt(row.Address).number)
		}
		return
	}
}

// remove removes the machine's address from the first cluster that lists it. The machine stays enabled.
func (m *machine) remove() {
	for _, p := range m.w.accessible() {
		if row, listed := p.applied.rowAt(m); listed && p.machine != m {
			p.changeMember(replica.MemberChange{Op: replica.RemoveMember, ID: row.ID})
			return
		}
	}
}

// misdirect starts an unrelated cluster of one on the spare machine, and updates the peer URL of
// this machine's member to the spare's address.
func (m *machine) misdirect() {
	w, spare := m.w, m.w.spares()[0]
	spare.listed, spare.enabled = only(spare.number), true
	w.supervise()
	w.awaitVotes(spare.listed)
	for _, p := range w.accessible() {
		if row, listed := p.applied.rowAt(m); listed && p.machine != m {
			p.changeMember(replica.MemberChange{Op: replica.UpdateMember, ID: row.ID, URLs: []string{spare.url}})
			return
		}
	}
}

// lead transfers leadership to the machine's member.
func (m *machine) lead() {
	if p := m.process; p != nil && p.published {
		if leader := p.leader(); leader != nil {
			leader.request(replica.Request{Kind: replica.TransferLeader, Member: p.Config.Member})
		}
	}
}
