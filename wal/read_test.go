package wal

import (
	"errors"
	"slices"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
)

// The disk damages entry 2 while the log is open. Read reports that entry, and Intact omits it.
func TestOpenLogNoticesDamage(t *testing.T) {
	all := entries(1, 3, 1, 700)
	for _, fault := range oneDiskFaults {
		if fault.name == "segment deleted" {
			continue // the open file stays readable
		}
		fs, _, l := emptyLog(t, 5)
		before, at := appendAt(t, l, all[:1]), appendAt(t, l, all[1:2])
		appendEntries(t, l, all[2:]) // in the next segment
		must(t, fault.apply(&scene{fs: fs}, place{name: segmentPath(at.Seq), off: at.Offset(), before: before.Offset()}))
		got, err := l.Read(1, 3, 1<<20)
		if corrupt, ok := errors.AsType[*CorruptError](err); !ok || corrupt.Faults[0].First != 2 || corrupt.Faults[0].Last != 2 {
			t.Errorf("%s: Read returned %d entries and %v", fault.name, len(got), err)
		}
		got = must2(l.Intact(Wanted{First: 1, Last: 3}, 1<<20))(t)
		if err := sameEntries(got, []raft.Entry{all[0], all[2]}); err != nil {
			t.Errorf("%s: Intact: %v", fault.name, err)
		}
	}
}

// Only the blocks after the first read of a batch can fail one at a time. The CRC alone can't omit the entry, because a
// client can choose data that has the CRC of an unfilled buffer. Zeros are the simplest such data.
func TestIntactOmitsUnreadableEntry(t *testing.T) {
	fs, _, l := emptyLog(t, 4)
	all := entries(1, 3, 1, readHeadBytes)
	clear(all[1].Data)
	all[1] = seal(all[1])
	at := appendAt(t, l, all)
	inSecond := at.Offset() + readHeadBytes*3/2
	fs.SetInjector(unreadable(segmentName(at.Seq), inSecond, inSecond+1))
	must(t, sameEntries(must2(l.Intact(Wanted{First: 1, Last: 3}, 1<<20))(t), slices.Delete(all, 1, 2)))
}
