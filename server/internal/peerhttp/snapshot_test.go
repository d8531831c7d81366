package peerhttp

import (
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/wal"
)

// noise is a snapshot's source with this many incompressible records.
type noise int

func (n *noise) Next([]byte) (section string, record []byte, ok bool) {
	*n--
	record = make([]byte, 64<<10)
	_, _ = rand.NewChaCha8([32]byte{byte(*n)}).Read(record) // never fails
	return "noise", record, *n >= 0
}

// snapshotHolder is a member with one snapshot.
type snapshotHolder struct {
	oneState
	dir      *snapshot.Dir
	diverged chan struct{}
}

func (h snapshotHolder) NewestSnapshot() (*snapshot.Sender, error) { return h.dir.OpenNewestToSend() }
func (h snapshotHolder) Diverged() <-chan struct{}                 { return h.diverged }

// afterFirstWrite calls a function once a response's body has begun.
type afterFirstWrite struct {
	*httptest.ResponseRecorder
	call func()
}

func (w afterFirstWrite) Write(p []byte) (int, error) {
	if w.Body.Len() == 0 {
		w.call()
	}
	return w.ResponseRecorder.Write(p)
}

func TestVerdictAbortsADownload(t *testing.T) {
	dir, err := snapshot.OpenDir(snapshot.Options{FS: disk.NewMem(), Path: "/snap"})
	if err != nil {
		t.Fatal(err)
	}
	records := noise(4)
	writer := dir.Create(snapshot.Content{Meta: raft.SnapshotMeta{Last: raft.EntryID{Index: 9, Term: 1}}, Source: &records})
	for done := false; !done; {
		if done, err = writer.Step(); err != nil {
			t.Fatal(err)
		}
	}
	for _, diverged := range []bool{false, true} {
		member := snapshotHolder{dir: dir, diverged: make(chan struct{})}
		w := afterFirstWrite{httptest.NewRecorder(), func() {
			if diverged {
				close(member.diverged)
			}
		}}
		reads := &ReadLog{Log: slog.New(slog.DiscardHandler)}
		serveSnapshot(w, httptest.NewRequest(http.MethodPost, snapshotPath, nil), wal.Wanted{First: 1, Last: 1}, member, reads)
		reads.Flush()
		if complete := int64(w.Body.Len()) == writer.Info().Size; complete == diverged {
			t.Errorf("outvoted %t: %d of %d bytes were sent", diverged, w.Body.Len(), writer.Info().Size)
		}
	}
}
