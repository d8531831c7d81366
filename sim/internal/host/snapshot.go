package host

import (
	"errors"
	"io"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
)

// SnapshotFile is a snapshot in transit.
type SnapshotFile struct {
	snapshot.Incoming
	data []byte
}

// ReadSnapshot reads and closes a snapshot.
func ReadSnapshot(s *snapshot.Sender) (SnapshotFile, error) {
	file := SnapshotFile{s.Incoming(), make([]byte, s.Size())}
	_, err := io.ReadFull(io.NewSectionReader(s, 0, s.Size()), file.data)
	return file, errors.Join(err, s.Close())
}

// Store writes the snapshot through a receiver.
func (f SnapshotFile) Store(receive func(snapshot.Incoming) (*snapshot.Receiver, error)) (raft.SnapshotMeta, error) {
	r, err := receive(f.Incoming)
	if err != nil {
		return raft.SnapshotMeta{}, err
	}
	if err := r.Write(0, f.data); err != nil {
		return raft.SnapshotMeta{}, errors.Join(err, r.Close())
	}
	return r.Finish()
}
