package wal

import (
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
)

// fullLog is a log whose disk has no space for another batch, with the last entry of it.
func fullLog(t *testing.T) (*disk.Mem, Options, *Log, raft.Index) {
	t.Helper()
	fs := disk.NewMem()
	o := testOptions(fs)
	mustCreate(t, o)
	l, _ := mustOpen(t, o)
	fs.SetSpace(fs.Used())
	for i := raft.Index(1); ; i++ {
		must(t, l.RunJobs())
		err := l.Append(&raft.Persist{HardState: raft.HardState{Term: 1}, Entries: entries(i, i, 1, 100), MustSync: true})
		if errors.Is(err, ErrNoSpace) {
			return fs, o, l, i - 1
		}
		must(t, err)
	}
}

// TestPromiseOnAFullDisk: a vote for which no batch has space is in super as soon as
// Promised says so, whenever the power fails, and a write that waited for space, and
// knows nothing of the vote, doesn't take it back.
func TestPromiseOnAFullDisk(t *testing.T) {
	vote := raft.HardState{Term: 7, Vote: 3}
	for stop, through := 1, false; !through; stop++ {
		fs, o, l, last := fullLog(t)
		if err := l.Append(&raft.Persist{HardState: vote, MustSync: true}); !errors.Is(err, ErrNoSpace) {
			t.Fatalf("a vote on a full disk: %v", err)
		}
		fs.SetInjector(disk.StopAt(stop))
		l.Promise(vote)
		through = l.RunJobs() == nil
		promised := l.Promised(vote)
		if through {
			if !promised {
				t.Fatal("super is written without the vote")
			}
			must(t, l.Append(&raft.Persist{HardState: vote, MustSync: true})) // nothing is left to write
			fs.SetInjector(nil)
			fs.SetSpace(-1)
			l.Checkpoint()
			must(t, l.RunJobs())
			last++
			must(t, l.Append(&raft.Persist{HardState: raft.HardState{Term: 1}, Entries: entries(last, last, 1, 100), MustSync: true}))
			l.Checkpoint()
			must(t, l.RunJobs())
		}
		o.FS = fs.Crash(rand.New(rand.NewPCG(uint64(stop), 1)), disk.CrashOptions{DropAll: true})
		o.FS.(*disk.Mem).SetSpace(-1)
		l, rec := mustOpen(t, o)
		if rec.Last != last {
			t.Errorf("stopped at operation %d: recovered %s, want entries up to %d", stop, brief(rec), last)
		}
		if got := rec.HardState; promised && (got.Term != vote.Term || got.Vote != vote.Vote) {
			t.Errorf("stopped at operation %d: %+v after the vote %+v was promised", stop, got, vote)
		}
		must(t, l.Close())
	}
}
