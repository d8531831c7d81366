package api

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-db/holdfast/member/replica"
)

type fakeBackup struct {
	io.Reader
	size   int64
	closed int
}

func (b *fakeBackup) Size() int64  { return b.size }
func (b *fakeBackup) Close() error { b.closed++; return nil }

type snapshotConn struct {
	sent []*pb.SnapshotResponse
	fail error
}

func (c *snapshotConn) Context() context.Context { return bg }

func (c *snapshotConn) Send(r *pb.SnapshotResponse) error {
	sent := proto.Clone(r).(*pb.SnapshotResponse)
	c.sent = append(c.sent, sent)
	return c.fail
}

// A snapshot comes in chunks that count down, followed by its SHA-256, by whose
// length the Go client and etcdctl recognize it.
func TestSnapshot(t *testing.T) {
	b := newFake(t)
	content := bytes.Repeat([]byte("0123456789abcdef"), snapshotChunkBytes/16*5/2) // two and a half chunks
	backup := &fakeBackup{Reader: bytes.NewReader(content), size: int64(len(content))}
	b.backup = backup
	conn := &snapshotConn{}
	if err := NewService(b).Snapshot(nil, conn); err != nil {
		t.Fatal(err)
	}
	var got []byte
	for i, r := range conn.sent {
		got = append(got, r.Blob...)
		if want := max(len(content)-len(got), 0); r.RemainingBytes != uint64(want) || r.Version != StorageVersion {
			t.Errorf("message %d: %d left, want %d; version %q", i, r.RemainingBytes, want, r.Version)
		}
	}
	sum := sha256.Sum256(content)
	if !bytes.Equal(got, append(content, sum[:]...)) || len(conn.sent) != 4 || backup.closed != 1 {
		t.Errorf("%d bytes in %d messages, closed %d times", len(got), len(conn.sent), backup.closed)
	}
}

func TestSnapshotFails(t *testing.T) {
	b := newFake(t)
	gone := errors.New("the client is gone")
	for name, tt := range map[string]struct {
		content string
		conn    snapshotConn
		fail    error
		want    error
	}{
		"no backup": {fail: replica.ErrStopped, want: rpctypes.ErrGRPCStopped},
		"too short": {content: "abc", want: errInternal},
		"no client": {content: "abcdefgh", conn: snapshotConn{fail: gone}, want: gone},
	} {
		backup := &fakeBackup{Reader: bytes.NewReader([]byte(tt.content)), size: 8}
		b.backup, b.fail = backup, tt.fail
		if err := NewService(b).Snapshot(nil, &tt.conn); !errors.Is(err, tt.want) {
			t.Errorf("%s: %v, want %v", name, err, tt.want)
		}
		if open := tt.fail == nil && backup.closed != 1; open {
			t.Errorf("%s: the backup was closed %d times", name, backup.closed)
		}
	}
}

// A client that leaves while chunks are made for it: the backup isn't closed before its reader has ended.
func TestSnapshotEndsItsReader(t *testing.T) {
	b := newFake(t)
	slow := &slowBackup{size: 10 * snapshotChunkBytes}
	b.backup = slow
	gone := errors.New("the client is gone")
	if err := NewService(b).Snapshot(nil, &snapshotConn{fail: gone}); !errors.Is(err, gone) {
		t.Fatal(err)
	}
	if slow.readClosed || !slow.closed {
		t.Errorf("%+v", slow)
	}
}

// slowBackup has no lock: with the race detector a reader beside Close would be found, too.
type slowBackup struct {
	size               int64
	closed, readClosed bool
}

func (b *slowBackup) Size() int64 { return b.size }

func (b *slowBackup) Read(p []byte) (int, error) {
	time.Sleep(time.Millisecond)
	b.readClosed = b.readClosed || b.closed
	return min(len(p), 64<<10), nil
}

func (b *slowBackup) Close() error { b.closed = true; return nil }
