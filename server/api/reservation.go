package api

import (
	"context"
	"errors"
	"math"
	"math/bits"
	"runtime"
	"sync"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/internal/base/offheap"
	"github.com/holdfast-db/holdfast/server/internal/budget"
	"github.com/holdfast-db/holdfast/server/internal/bufferpool"
)

const (
	// The rows of up to fewKeys keys and an encoding of up to tinyBytes aren't counted. They cost no
	// more than the open stream itself, which --max-concurrent-streams limits.
	fewKeys   = 16
	tinyBytes = 1 << 10
	// keyBytes is the size of a key's row, first in mvcc's form, then in protobuf's.
	keyBytes = 256
	// jsonWeight is the memory of a JSON response relative to its protobuf encoding. The gateway holds a copy of the
	// message, and the text.
	jsonWeight = 3
	// pooledBytesMax is the largest buffer that is reused. Allocating and clearing a new one for each
	// response costs more than encoding the response.
	pooledBytesMax = 1 << 20
	// offHeapBytes is the smallest encoding that is allocated outside the Go heap.
	offHeapBytes = 8 << 20
	// messageBytesMax is the largest message that protobuf and gRPC's libraries support.
	messageBytesMax = math.MaxInt32
)

// reservation is the memory that one request holds. It is also the pool to which the transport
// returns the response's buffer once that is sent.
type reservation struct {
	all         *Responses
	conn        *budget.Conn // nil: unknown
	rows, bytes budget.Hold
	once        sync.Once

	events   bool            // the response belongs to a watch
	asText   bool            // the response is sent as JSON
	encoding []byte          // set once the response is encoded
	large    *offheap.Memory // backs encoding, unless it is on the heap
	pieces   *listPieces     // the response is a list that is encoded while it is sent

	pool    mem.BufferPool  // of the buffer that is being sent; nil: none
	unsent  bool            // registered with conn
	cleanup runtime.Cleanup // see hold
}

type reservationKey struct{}

func reservationOf(ctx context.Context) *reservation {
	r, _ := ctx.Value(reservationKey{}).(*reservation)
	return r
}

// newEncoding returns an empty buffer for size bytes. The caller must call freeEncoding after the buffer was sent.
func (r *reservation) newEncoding(size int) []byte {
	if size < offHeapBytes || r.foreign() { // a buffer that grpc-go drops has to count towards the next collection
		return *r.newBuffer(size)
	}
	r.large = offheap.New(size)
	return r.large.Bytes()[:0]
}

func (r *reservation) freeEncoding() {
	if r.large != nil {
		r.large.Free()
	}
}

// take waits for memory. Its errors promise that the request had no effect.
func (r *reservation) take(ctx context.Context, kind budget.Kind, bytes int64) (budget.Hold, error) {
	h, err := r.all.budget.Take(ctx, r.conn, kind, bytes, r.all.waitMax)
	if errors.Is(err, budget.ErrExhausted) {
		return h, rpctypes.ErrGRPCRequestTooManyRequests
	}
	return h, ToGRPC(err)
}

// reserveRows reserves memory for the given number of rows. The reservation must hold no rows.
func (r *reservation) reserveRows(ctx context.Context, keys int64) (err error) {
	if r != nil && keys > fewKeys {
		r.rows, err = r.take(ctx, budget.Rows, keys*keyBytes)
	}
	return err
}

// reset returns the memory of a discarded result, so that the request can reserve memory again.
func (r *reservation) reset() {
	r.rows.Release()
	r.bytes.Release()
}

// checkSize refuses a response that exceeds the limit.
func (r *Responses) checkSize(bytes int64) error {
	if bytes > r.responseMax {
		return status.Errorf(codes.ResourceExhausted,
			"holdfast: the response has %d bytes, more than the limit of %d: request fewer keys at a time, or use RangeStream", bytes, r.responseMax)
	}
	return nil
}

// reserveBytes reserves memory for an encoding of that size, in place of an earlier estimate.
func (r *reservation) reserveBytes(ctx context.Context, bytes int64) (err error) {
	if r.asText {
		bytes *= jsonWeight
	}
	if bytes > tinyBytes && bytes <= 2*r.bytes.Bytes() { // close enough not to queue again
		r.bytes.Resize(bytes)
		return nil
	}
	r.bytes.Release()
	if bytes > tinyBytes {
		r.bytes, err = r.take(ctx, budget.Bytes, capacity(bytes))
	}
	return err
}

// capacity returns the memory that a buffer takes. Pooled buffers are powers of two.
func capacity(bytes int64) int64 {
	if bytes > pooledBytesMax {
		return bytes
	}
	return 1 << bits.Len64(uint64(bytes-1))
}

// Release returns the memory to the budget. It is idempotent.
func (r *reservation) Release() {
	r.once.Do(func() {
		r.rows.Release()
		r.bytes.Release()
		if r.unsent {
			r.conn.RemoveUnsent(r)
		}
	})
}

// foreign reports whether grpc-go or net/http sends the response.
func (r *reservation) foreign() bool { return r.conn != nil && !r.conn.OwnServer }

// noteUnsent is called when the response is handed to the transport.
func (r *reservation) noteUnsent() {
	if r.foreign() {
		r.unsent = true
		kind := budget.Bytes
		if r.events {
			kind = budget.Events
		}
		r.conn.AddUnsent(r, kind)
	}
}

// newBuffer returns an empty buffer for an encoding of that size, to be passed to hold.
func (r *reservation) newBuffer(size int) *[]byte {
	if size > pooledBytesMax {
		b := make([]byte, 0, size)
		return &b
	}
	r.pool = bufferpool.Shared
	b := r.pool.Get(size)
	*b = (*b)[:0]
	return b
}

// hold returns an encoding as a buffer that releases the reservation when it is freed.
func (r *reservation) hold(encoded *[]byte) mem.BufferSlice {
	if mem.IsBelowBufferPoolingThreshold(cap(*encoded)) { // gRPC doesn't report when it frees such a buffer
		r.Release()
		return mem.BufferSlice{mem.SliceBuffer(*encoded)}
	}
	if r.foreign() { // grpc-go drops a buffer without freeing it if the client has just reset its stream
		r.cleanup = runtime.AddCleanup(encoded, (*reservation).Release, r)
		r.noteUnsent()
	}
	return mem.BufferSlice{mem.NewBuffer(encoded, r)}
}

// Get implements mem.BufferPool.
func (r *reservation) Get(length int) *[]byte { return bufferpool.Shared.Get(length) }

// Put implements mem.BufferPool.
func (r *reservation) Put(encoded *[]byte) {
	r.cleanup.Stop()
	if r.pool != nil {
		r.pool.Put(encoded)
	}
	r.freeEncoding()
	r.Release()
}
