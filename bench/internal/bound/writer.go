package bound

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// shape is the data that fills the quota. Keys have 8 bytes and come in no order; values can't be compressed.
type shape struct {
	title       string
	value, puts int  // bytes of a value, and puts in a transaction; 0 puts: leases without keys
	leased      bool // the keys of each transaction have a lease of their own
	clients     int
}

var shapes = map[string]shape{
	"large":  {title: "values of 1 MB", value: 1_000_000, puts: 1, clients: 4},
	"medium": {title: "values of 2,000 bytes", value: 2000, puts: 128, clients: 8},
	"tiny":   {title: "values of 1 byte", value: 1, puts: 128, clients: 32},
	"leased": {title: "values of 1 byte, a lease for 128 keys", value: 1, puts: 128, leased: true, clients: 32},
	"leases": {title: "leases without keys", clients: 512},
}

// writer is the client of a run.
type writer struct {
	conn  *grpc.ClientConn
	kv    pb.KVClient
	lease pb.LeaseClient
	admin pb.MaintenanceClient

	shape   shape
	quota   int64
	random  []byte
	next    atomic.Int64 // numbers requests, and is the ID of their leases
	revoked atomic.Int64 // leases up to this ID are gone
}

func connectToLeader(ctx context.Context, c *proc.Cluster, s shape, quota int64) (*proc.Member, *writer, error) {
	for _, m := range c.Members {
		conn, err := grpc.NewClient(strings.TrimPrefix(m.ClientURL, "http://"), grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			return nil, nil, err
		}
		w := &writer{conn: conn, kv: pb.NewKVClient(conn), lease: pb.NewLeaseClient(conn), admin: pb.NewMaintenanceClient(conn),
			shape: s, quota: quota, random: make([]byte, 16<<20)}
		if st, err := w.admin.Status(ctx, &pb.StatusRequest{}); err == nil && st.Leader == st.Header.MemberId {
			_, _ = rand.Read(w.random) // never fails
			return m, w, nil
		}
		conn.Close()
	}
	return nil, nil, errors.New("the cluster has no leader")
}

// errDone ends the clients of parallel without a failure.
var errDone = errors.New("done")

// parallel repeats a request on all clients. A member that is busy with a long delete may refuse requests, or let
// them time out: a client gives up after five minutes of errors.
func (w *writer) parallel(ctx context.Context, request func() error) error {
	errs := make([]error, w.shape.clients)
	var clients sync.WaitGroup
	for i := range errs {
		clients.Go(func() {
			for errs[i] == nil {
				errs[i] = retry(ctx, request)
			}
			if errs[i] == errDone {
				errs[i] = nil
			}
		})
	}
	clients.Wait()
	return cmp.Or(errs...)
}

func retry(ctx context.Context, request func() error) error {
	for began := time.Now(); ; time.Sleep(200 * time.Millisecond) {
		if err := request(); err == nil || err == errDone || ctx.Err() != nil || time.Since(began) > 5*time.Minute {
			return err
		}
	}
}

// fill writes until the quota is exhausted.
func (w *writer) fill(ctx context.Context) error {
	err := w.parallel(ctx, func() error {
		err := w.write(ctx, w.next.Add(1))
		if errors.Is(err, rpctypes.ErrGRPCNoSpace) {
			return errDone
		}
		return err
	})
	if err != nil {
		return err
	}
	st, err := w.admin.Status(ctx, &pb.StatusRequest{})
	if err == nil && st.DbSize < w.quota-w.quota/16 {
		return fmt.Errorf("writes are refused at %s", harness.MiB(st.DbSize))
	}
	return err
}

func (w *writer) write(ctx context.Context, n int64) error {
	var lease int64
	if w.shape.leased || w.shape.puts == 0 {
		lease = n
		if _, err := w.lease.LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: lease, TTL: 86400}); err != nil || w.shape.puts == 0 {
			return err
		}
	}
	txn := &pb.TxnRequest{}
	for i := range w.shape.puts {
		key := uint64(n*int64(w.shape.puts)+int64(i)) * 0x9e3779b97f4a7c15
		put := &pb.PutRequest{Key: binary.BigEndian.AppendUint64(nil, key), Value: w.random[key>>41:][:w.shape.value], Lease: lease}
		txn.Success = append(txn.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: put}})
	}
	_, err := w.kv.Txn(ctx, txn)
	return err
}

// deleteAll deletes all keys with one request, and revokes the leases.
func (w *writer) deleteAll(ctx context.Context) error {
	err := retry(ctx, func() error {
		_, err := w.kv.DeleteRange(ctx, &pb.DeleteRangeRequest{Key: []byte{0}, RangeEnd: []byte{0}})
		return err
	})
	if err != nil || !w.shape.leased && w.shape.puts > 0 {
		return err
	}
	defer w.revoked.Store(w.next.Load())
	return w.parallel(ctx, func() error {
		id := w.revoked.Add(1)
		if id > w.next.Load() {
			return errDone
		}
		return retry(ctx, func() error {
			if _, err := w.lease.LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: id}); !errors.Is(err, rpctypes.ErrGRPCLeaseNotFound) {
				return err
			}
			return nil
		})
	})
}

// compact is the manual's remedy for a full store. It does not wait until the memory is free.
func (w *writer) compact(ctx context.Context) error {
	return retry(ctx, func() error {
		now, err := w.kv.Range(ctx, &pb.RangeRequest{Key: []byte("any")})
		if err != nil {
			return err
		}
		_, err = w.kv.Compact(ctx, &pb.CompactionRequest{Revision: now.Header.Revision})
		if err != nil && !errors.Is(err, rpctypes.ErrGRPCCompacted) {
			return err
		}
		alarms, err := w.admin.Alarm(ctx, &pb.AlarmRequest{Action: pb.AlarmRequest_GET})
		for _, a := range alarms.GetAlarms() {
			_, failed := w.admin.Alarm(ctx, &pb.AlarmRequest{Action: pb.AlarmRequest_DEACTIVATE, MemberID: a.MemberID, Alarm: a.Alarm})
			err = errors.Join(err, failed)
		}
		return err
	})
}

// churn writes enough log for three snapshots, and leaves no data behind.
func (w *writer) churn(ctx context.Context) error {
	for i := range max(800, w.quota>>20) {
		err := retry(ctx, func() error {
			_, err := w.kv.Put(ctx, &pb.PutRequest{Key: []byte("churn"), Value: w.random[:1<<20]})
			return err
		})
		if err == nil && i%8 == 7 {
			err = w.compact(ctx)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// beginBackup starts a backup that is read very slowly. finish reads the rest at once and checks its SHA-256.
func (w *writer) beginBackup(ctx context.Context) (finish func() error, err error) {
	stream, err := w.admin.Snapshot(ctx, &pb.SnapshotRequest{})
	if err != nil {
		return nil, err
	}
	hash, left := sha256.New(), uint64(0)
	read := func() error {
		r, err := stream.Recv()
		hash.Write(r.GetBlob())
		left = r.GetRemainingBytes()
		return err
	}
	if err := read(); err != nil {
		return nil, err
	}
	// One response each second, so that the member doesn't drop the client as stalled.
	hurry, done := make(chan struct{}), make(chan error, 1)
	go func() {
		var err error
		for left > 0 && err == nil {
			select {
			case <-hurry:
			case <-time.After(time.Second):
			}
			err = read()
		}
		if err == nil {
			var sum *pb.SnapshotResponse
			if sum, err = stream.Recv(); err == nil && !bytes.Equal(sum.Blob, hash.Sum(nil)) {
				err = errors.New("the backup has the wrong checksum")
			}
		}
		done <- err
	}()
	return func() error { close(hurry); return <-done }, nil
}
