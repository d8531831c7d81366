package api

import (
	"context"
	"crypto/sha256"
	"io"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// snapshotChunkBytes is a compromise. etcd's 32 KiB cause many wake-ups on both sides. With 1 MiB the client waits for
// whole chunks, so the two sides alternate instead of overlapping.
const snapshotChunkBytes = 256 << 10

// Backup is a point-in-time database in etcd's format.
type Backup interface {
	io.ReadCloser
	// Size returns the size in bytes, a multiple of 512, which clients rely on.
	Size() int64
}

// SnapshotConn is the client's stream of chunks.
type SnapshotConn interface {
	Context() context.Context
	Send(*pb.SnapshotResponse) error
}

// Snapshot streams a database that etcdutl and `holdfast import` accept,
// followed by its SHA-256. It has the state that this member has applied;
// learners serve it, too.
func (s *Service) Snapshot(_ *pb.SnapshotRequest, conn SnapshotConn) (err error) {
	backup, err := s.backend.Backup(conn.Context())
	if err != nil {
		return ToGRPC(err)
	}
	defer func() {
		closeErr := backup.Close()
		if err == nil {
			err = ToGRPC(closeErr)
		}
	}()
	// Backup may have waited for other backups. The applied users are at least as new as the backup's view.
	if _, err := s.authorizer.require(conn.Context(), checkAdmin); err != nil {
		return ToGRPC(err)
	}
	setLineageHeader(conn.Context(), s.backend.Status().Lineage)
	pieces, stop := readAhead(backup)
	defer stop()
	hash := sha256.New()
	for p := range pieces.full {
		if p.err != nil {
			return ToGRPC(p.err)
		}
		hash.Write(p.chunk)
		// Send encodes the chunk before it returns, so the buffer can be reused.
		if err := conn.Send(&pb.SnapshotResponse{RemainingBytes: uint64(p.left), Blob: p.chunk, Version: StorageVersion}); err != nil {
			return err
		}
		pieces.free <- p.chunk
	}
	return conn.Send(&pb.SnapshotResponse{Blob: hash.Sum(nil), Version: StorageVersion})
}

// piecesAhead is the number of chunk buffers, which lets reading overlap with sending.
const piecesAhead = 3

// pieces circulates buffers between the reader and the sender.
type pieces struct {
	full chan piece
	free chan []byte
}

type piece struct {
	chunk []byte
	left  int64 // the bytes that follow this chunk
	err   error
}

// readAhead reads a backup on a goroutine of its own, which has ended when stop returns.
func readAhead(backup Backup) (p pieces, stop func()) {
	p = pieces{full: make(chan piece, piecesAhead), free: make(chan []byte, piecesAhead)}
	for range piecesAhead {
		p.free <- make([]byte, snapshotChunkBytes)
	}
	var reader sync.WaitGroup
	reader.Go(func() {
		defer close(p.full)
		var err error
		for left := backup.Size(); left > 0 && err == nil; {
			chunk, more := <-p.free
			if !more {
				return
			}
			chunk = chunk[:min(left, snapshotChunkBytes)]
			_, err = io.ReadFull(backup, chunk)
			left -= int64(len(chunk))
			p.full <- piece{chunk, left, err}
		}
	})
	return p, func() { close(p.free); reader.Wait() }
}
