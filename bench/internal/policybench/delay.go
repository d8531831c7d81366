package policybench

import (
	"context"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// link carries one member's frames to another, in order, after half of the round-trip time.
type link struct {
	from   raft.NodeID
	to     *member
	delay  time.Duration
	frames chan frame
}

type frame struct {
	bytes []byte
	due   time.Time
}

// framesMax is far above the number of frames that Raft keeps in flight. A full link loses frames, as the server's
// does.
const framesMax = 4096

func (l *link) send(bytes []byte) {
	select {
	case l.frames <- frame{bytes, time.Now().Add(l.delay)}:
	default:
	}
}

func (l *link) run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case f := <-l.frames:
			if !ctxtime.Sleep(ctx, time.Until(f.due)) {
				return nil
			}
			decoded, _, err := transport.DecodeFrame(f.bytes)
			if err != nil {
				return err
			}
			ev, err := replica.DecodeFrame(l.from, decoded)
			if err != nil {
				return err
			}
			l.to.post(ev)
		}
	}
}

// slowDisk adds the cluster's delay to each sync of a file. Once the cluster has stopped, syncs
// fail, so that the stop doesn't wait for the backlog of an overloaded policy.
type slowDisk struct {
	disk.FS
	cluster *cluster
}

func (d slowDisk) Create(name string) (disk.File, error) { return d.wrap(d.FS.Create(name)) }
func (d slowDisk) Open(name string) (disk.File, error)   { return d.wrap(d.FS.Open(name)) }

func (d slowDisk) wrap(f disk.File, err error) (disk.File, error) {
	if err != nil {
		return nil, err
	}
	return slowFile{f, d.cluster}, nil
}

type slowFile struct {
	disk.File
	cluster *cluster
}

func (f slowFile) SyncData() error {
	if c := f.cluster; !ctxtime.Sleep(c.ctx, time.Duration(c.syncDelay.Load())) {
		return c.ctx.Err()
	}
	return f.File.SyncData()
}
