package snapshotpolicy

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/holdfast-db/holdfast/raft"
)

const (
	mib            = 1 << 20
	segmentMiB     = 16
	ticksPerSecond = 100
)

// TestScripts runs a Policy alone, with the server's default sizes. Sizes are in MiB, and each entry has 1 MiB. A snapshot
// is as large as the state, and takes no time. Each command prints the orders that follow.
//
//	new state= [disk=] [peers]    starts a member with two snapshots, and no entries after them
//	write MiB= [bulk]             overwrites keys at 10 MiB/s, or adds bulk values
//	work millions=                applies one entry that reads so many keys
//	idle seconds=                 lets time pass
//	disk MiB=                     reports the disk's size
//	fail snapshots=               lets the next snapshots find no space
//	wal-full                      reports that the WAL can't grow, and refuses writes
//	catch-up MiB=                 applies a leader's entries ahead of the WAL
//	corrupt                       reports that the newest snapshot is corrupt
//	starve                        makes the member the leader of a full follower that takes no more entries
func TestScripts(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		var s script
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			s.out.Reset()
			s.run(t, d)
			s.flush()
			return s.out.String()
		})
	})
}

// script stands for the three actors and the disk.
type script struct {
	Member
	policy    *Policy
	state     State
	newest    raft.Index
	failures  int64
	followers []raft.Progress
	out       strings.Builder
}

func (s *script) run(t *testing.T, d *datadriven.TestData) {
	number := func(name string) (value int64) {
		d.MaybeScanArgs(t, name, &value)
		return value
	}
	switch d.Cmd {
	case "new":
		s.start(number("state") * mib)
		s.policy.SetReplicated(d.HasArg("peers"))
		s.policy.DiskSpace(number("disk") * mib)
	case "write":
		for range number("MiB") {
			s.write(d.HasArg("bulk"))
		}
	case "work":
		s.state.Work += number("millions") * 1e6
		s.write(false)
	case "idle":
		for range number("seconds") {
			s.Now += ticksPerSecond
			s.flush()
		}
	case "disk":
		s.policy.DiskSpace(number("MiB") * mib)
	case "fail":
		s.failures = number("snapshots")
	case "wal-full":
		s.obey(s.policy.WALFull(&s.Member, s.use(), true))
	case "catch-up":
		s.WriteMayWait = true
		s.WriteBytes += number("MiB") * mib
		s.apply(raft.Index(number("MiB")))
	case "corrupt":
		s.policy.Damaged(metaAt(s.newest).Last, 0)
	case "starve":
		s.followers = []raft.Progress{{ID: 2, Match: s.Last, Next: s.Last + 1, LowSpace: true, RecentActive: true}}
	default:
		t.Fatalf("unknown command %q", d.Cmd)
	}
}

func metaAt(index raft.Index) raft.SnapshotMeta {
	return raft.SnapshotMeta{Last: raft.EntryID{Term: 1, Index: index}}
}

func (s *script) start(bytes int64) {
	cfg := Config{
		SnapshotLogBytesMin: 256 * mib, SegmentBytes: segmentMiB * mib, QuotaBytes: 2 << 30, DiskBudgetBytes: 9 << 30,
		TicksPerSecond: ticksPerSecond, ElectionTicks: ticksPerSecond,
	}
	*s = script{Member: Member{First: 2, Persisted: 1, Last: 1, Delivered: 1, Applied: 1}, state: State{Bytes: bytes}, newest: 1}
	s.policy = New(cfg, Start{Newest: metaAt(1), Bytes: bytes, OlderBytes: bytes, StateBytes: bytes, Use: s.use()})
}

func (s *script) segmentsFrom(index raft.Index) int {
	return int(s.Persisted/segmentMiB-min(index, s.Persisted)/segmentMiB) + 1
}

func (s *script) use() WALUse {
	return WALUse{All: s.segmentsFrom(s.First), Recent: s.segmentsFrom(s.newest + 1)}
}

func (s *script) write(bulk bool) {
	s.Now += ticksPerSecond / 10
	s.Persisted++
	s.Written += mib
	s.SinceSnapshot += mib
	s.policy.Appended(s.use(), false)
	s.state.Changes += mib
	if bulk {
		s.state.Bulk += mib
		s.state.Bytes += mib
	}
	s.apply(1)
	s.flush()
}

func (s *script) apply(entries raft.Index) {
	s.Last += entries
	s.Delivered = s.Last
	s.Applied = s.Last
	s.obey(s.policy.Applied(s.Applied, s.state))
}

func (s *script) flush() {
	p, m := s.policy, &s.Member
	if p.FollowersDue(s.Now, s.followers != nil) {
		for _, id := range p.Starved(m, s.Last, slices.Clone(s.followers)) {
			s.print("offer the snapshot to member %d", id)
		}
	}
	p.Observe(m)
	if why := p.Due(m); why != NotDue {
		s.print("snapshot after %d MiB of WAL: %s", s.SinceSnapshot/mib, why)
		s.obey(p.Begin(m, why))
	}
	if p.CompactionDue(m) {
		s.obey(p.Compact(m, s.followers))
	}
	if p.SkipDue(m) != nil {
		p.Skipped()
		s.Member = Member{Now: s.Now, Written: s.Written, First: s.Last + 1, Persisted: s.Last, Last: s.Last, Delivered: s.Last, Applied: s.Last}
		s.newest = s.Last
		s.obey(p.FinishSkip(m))
	}
	s.obey(p.EndReservation(m))
}

func (s *script) obey(o Orders) {
	switch {
	case o.Snapshot:
		s.snapshot()
	case o.Compact != nil:
		s.First = o.Compact.First
		s.newest = o.Compact.Meta.Last.Index
		s.SinceSnapshot = 0
		kept := int64(s.newest+1-s.First) * mib
		s.obey(s.policy.Compacted(Compacted{Meta: o.Compact.Meta, First: s.First, Retained: Retained{kept, kept}, Use: s.use()}))
	case o.Reclaim != nil:
		s.print("free %d MiB for a snapshot; the second copy may go: %t", o.Reclaim.SnapshotBytes/mib, o.Reclaim.SecondCopy)
		freed := o.Reclaim.SecondCopy // the disk has nothing else to spare
		s.policy.Reclaimed(Reclaimed{Freed: freed, GaveUp: freed, Reserved: freed, Newest: metaAt(s.newest), Use: s.use()}, s.Now)
	case o.Retire.Index != 0:
		s.print("the snapshot replaces the WAL and the older snapshots")
	case o.ResumeGrowing:
		s.print("the WAL may grow again")
	case o.Healed.Places > 0:
		s.print("repaired")
	}
}

func (s *script) snapshot() {
	s.state = State{Bytes: s.state.Bytes}
	s.apply(0)
	if s.failures > 0 {
		s.failures--
		s.print("no space")
		s.obey(s.policy.NoSpace(&s.Member, 0))
		return
	}
	s.obey(s.policy.Written(&s.Member, metaAt(s.Applied), s.state.Bytes))
}

func (s *script) print(format string, args ...any) {
	fmt.Fprintf(&s.out, "%d s: %s\n", s.Now/ticksPerSecond, fmt.Sprintf(format, args...))
}
