package peerhttp

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/wal"
)

// snapshotPath accepts a POST of wal.Wanted, and returns the member's newest snapshot if it covers the last wanted
// entry. The body is the snapshot file, and snapshotHeader describes it.
const snapshotPath = "/members/snapshot"

// snapshotHeader contains a snapshot's last term, last index, size and digest.
const snapshotHeader = "X-Holdfast-Snapshot"

var errNoSnapshot = errors.New("this member has no snapshot that covers these entries")

func serveSnapshot(w http.ResponseWriter, r *http.Request, wanted wal.Wanted, from Intact, reads *ReadLog) {
	file, err := from.NewestSnapshot()
	if err == nil && file.Meta().Last.Index < wanted.Last {
		err = errors.Join(errNoSnapshot, file.Close())
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusNotFound)
		return
	}
	defer file.Close()
	_ = http.NewResponseController(w).SetWriteDeadline(time.Time{}) // the file may be large; the receiver aborts a stalled transfer
	last := file.Meta().Last
	reads.record(r, "snapshot-index", uint64(last.Index), "bytes", file.Size())
	w.Header().Set(snapshotHeader, fmt.Sprintf("%d %d %d %d", last.Term, last.Index, file.Size(), file.Digest()))
	body := trustedReader{io.NewSectionReader(file, 0, file.Size()), from.Diverged()}
	_, _ = io.Copy(w, body) // after an error, the receiver detects the truncated body
}

// trustedReader reads a snapshot until the member's state is found to be wrong.
type trustedReader struct {
	file     io.Reader
	diverged <-chan struct{}
}

func (r trustedReader) Read(p []byte) (int, error) {
	select {
	case <-r.diverged:
		return 0, replica.ErrDiverged
	default:
		return r.file.Read(p)
	}
}

// snapshotIdle is how long a transfer may make no progress before the receiver aborts it.
const snapshotIdle = 10 * time.Second

// Snapshot requests a snapshot that covers the wanted entries from a peer. It stores the snapshot in dir only if useful
// accepts the snapshot's last entry.
func (c *Client) Snapshot(ctx context.Context, peerURL string, wanted wal.Wanted, dir *snapshot.Dir, useful func(raft.EntryID) bool) (meta raft.SnapshotMeta, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	idle := time.AfterFunc(snapshotIdle, cancel)
	defer idle.Stop()
	resp, err := c.sendWanted(ctx, 0, peerURL, snapshotPath, wanted)
	if err != nil {
		return meta, err
	}
	defer resp.Body.Close()
	var in snapshot.Incoming
	if _, err := fmt.Sscan(resp.Header.Get(snapshotHeader), &in.Last.Term, &in.Last.Index, &in.Size, &in.Digest); err != nil {
		return meta, fmt.Errorf("%s: %w", snapshotHeader, err)
	}
	if !useful(in.Last) {
		return meta, fmt.Errorf("the peer's snapshot ends at entry %v, which is not in this member's WAL", in.Last)
	}
	file, err := dir.Receive(in)
	if err != nil {
		return meta, err
	}
	buffer := make([]byte, 256<<10)
	for at := int64(0); !file.Done(); {
		n, err := io.ReadFull(resp.Body, buffer[:min(int64(len(buffer)), in.Size-at)])
		if n > 0 {
			err = file.Write(at, buffer[:n])
		}
		if err != nil {
			return meta, errors.Join(err, file.Close()) // the next attempt reuses the received part
		}
		at += int64(n)
		idle.Reset(snapshotIdle)
	}
	return file.Finish()
}
