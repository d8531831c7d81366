package operator

import (
	"errors"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/sim/internal/host"
	"github.com/holdfast-db/holdfast/sim/internal/wire"
	"github.com/holdfast-db/holdfast/transport/peering"
)

// process is one start of a member. It implements host.World.
type process struct {
	*machine
	*recovery.Started // nil until recovery.Start has returned

	host    *host.Host
	ended   bool
	tripped bool // power has failed during a disk operation
	began   time.Duration
	opened  time.Duration
	// firstOnDisk: the disk had no WAL when the process began.
	firstOnDisk bool

	queue   []replica.Event
	out     replica.Output
	sockets *wire.Endpoint
	home    *recovery.HomeFile

	keys      *peering.Keyring // nil without the setting "auth"
	keysSaved peering.StoredKeys
	proven    []*process // the callers that have proved their keys while this process waits

	published bool   // clients are let in
	ready     bool   // the last probe's linearizable read succeeded, as /readyz requires
	serves    bool   // the last probe's read and write succeeded
	expected  bool   // at some check of the network, no documented refusal has applied
	applied   *entry // the position of the state machine

	commitTerm raft.Term // the latest term of a commit that the process can have heard of
}

func (p *process) Now() time.Duration              { return p.w.now }
func (p *process) After(d time.Duration, f func()) { p.w.after(d, f) }

func (p *process) alive() bool { return !p.ended && !p.tripped }

// later schedules work that is dropped if the process ends first.
func (p *process) later(d time.Duration, f func()) {
	p.w.after(d, func() {
		if p.alive() {
			f()
		}
	})
}

func (m *machine) start() {
	w := m.w
	p := &process{machine: m, began: w.now, firstOnDisk: w.contentOf(m.volume).Incarnation == 0}
	p.host = host.New(p)
	p.host.Latency += w.jitter(2 * time.Millisecond)
	if w.trace != nil || w.sequence.start == empty {
		p.host.Log = func(line string) {
			w.logf("%v: %s", m, line)
			p.tell(line)
		}
	}
	m.process, w.changed = p, w.now
	checkOpened := w.observeStart(p)
	p.armFuse()
	p.later(w.jitter(10*time.Millisecond), func() {
		p.dropUnfounded()
		p.loadKeys()
		p.host.Start(m.settings(), m.config(), func(s *recovery.Started, err error) {
			if err != nil {
				p.exit(err)
				return
			}
			p.Started, p.opened, w.changed = s, w.now, w.now
			checkOpened()
			p.host.Serve(s, p.post)
			p.openSockets()
			p.later(w.jitter(tick), p.tick)
			p.publish()
		})
	})
}

// armFuse cuts the power during the disk change that the machine's fuse selects.
func (p *process) armFuse() {
	if p.fuse == 0 {
		return
	}
	stop := disk.StopAt(p.fuse)
	p.fuse = 0
	p.volume.fs.SetInjector(func(op disk.Op) disk.Fault {
		if !op.Kind.Changes() {
			return disk.Fault{} // the oracle reads this disk too
		}
		fault := stop(op)
		if fault.Err != nil && !p.tripped {
			p.w.logf("%v loses power at %v", p, op)
			p.tripped, p.volume.interrupted = true, p.Started == nil
			p.host.Kill()
			if p.sockets != nil {
				p.sockets.End()
			}
			p.w.after(0, func() { p.end(powerCut) })
			p.w.after(tick, p.w.supervise)
		}
		return fault
	})
}

// publish writes the member's client URLs through the log, then lets clients in.
func (p *process) publish() {
	attributes := &state.MemberAttributesRequest{Member: uint64(p.Config.Member), Name: p.name, ClientURLs: []string{p.url}}
	p.submit(replica.Request{Kind: replica.Write, Body: state.AppendBody(nil, attributes)}, func(r replica.Reply) {
		if p.published = r.Err == nil && r.Result.Err == nil; p.published {
			p.w.logf("%v lets clients in", p)
			p.noteServing()
		} else {
			p.later(tick, p.publish)
		}
	})
}

// ending is the way in which a process ends.
type ending uint8

const (
	shutdown ending = iota
	killed
	powerCut
)

func (p *process) end(how ending) {
	if p.ended {
		return
	}
	w := p.w
	if how == shutdown && p.Started != nil && !p.tripped {
		p.saveHome(true)
		p.saveKeys()
		if err := p.Started.Close(); err != nil && !p.tripped {
			w.fail(crashed, "%v cannot close its WAL: %v", p, err)
		}
	}
	p.ended, p.machine.process, w.disturbed = true, nil, w.now
	p.host.Kill()
	p.volume.fs.Kill()
	if p.sockets != nil {
		p.sockets.End()
	}
	if how == powerCut || p.tripped {
		p.volume.fs.PowerLoss(w.rand, disk.CrashOptions{})
	} else if p.sockets != nil {
		p.sockets.CloseSockets()
	}
	p.volume.unread = true
}

var errRemoved = errors.New("the member was removed")

// exit ends a process that gives up by itself.
func (p *process) exit(err error) {
	p.w.logf("%v exits: %v", p, err)
	p.tell(err.Error())
	p.w.observeExit(p, err)
	p.checkDisplaced(err)
	p.end(killed)
	switch {
	case errors.Is(err, recovery.ErrForceRefused) && p.unattended:
		p.unattended, p.enabled = false, false
		p.volume.sawForce, p.volume.lastMachine = true, p.machine // from now on, the flag is a leftover
	case errors.Is(err, recovery.ErrForceRefused):
		p.force = false // as the message advises
		p.start()
	case p.Started != nil && recovery.Restartable(err):
		p.start()
	}
}
