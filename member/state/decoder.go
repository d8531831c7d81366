package state

import "github.com/holdfast-db/holdfast/mvcc"

// decoder decodes command bodies. It allocates the requests of package mvcc from arenas, because neither the store
// nor a Result refers to such a request after the command has run. The zero value is ready for use.
type decoder struct {
	reader
	putArena     arena[mvcc.PutRequest]
	deleteArena  arena[mvcc.DeleteRangeRequest]
	rangeArena   arena[mvcc.RangeRequest]
	txnArena     arena[mvcc.TxnRequest]
	compareArena arena[mvcc.Compare]
	opArena      arena[mvcc.Op]
}

// decode is like [DecodeBody], but the result is valid only until the next reset.
func (r *decoder) decode(data []byte) (Body, error) {
	r.reader = reader{b: data}
	body := r.body()
	if err := r.close(); err != nil {
		return nil, err
	}
	if err := CheckBody(body); err != nil {
		return nil, err
	}
	return body, nil
}

// reset frees the decoded bodies for reuse, and drops all references to their data.
func (r *decoder) reset() {
	r.reader = reader{}
	r.putArena.reset()
	r.deleteArena.reset()
	r.rangeArena.reset()
	r.txnArena.reset()
	r.compareArena.reset()
	r.opArena.reset()
}

// arena allocates values from a reusable array. The elements beyond its length are zero.
type arena[T any] []T

// arenaMax bounds the number of elements that an arena retains.
const arenaMax = 256

// take returns n zero values.
func (a *arena[T]) take(n int) []T {
	if n > arenaMax {
		return make([]T, n)
	}
	if len(*a)+n > cap(*a) {
		*a = make([]T, 0, min(2*cap(*a)+n, arenaMax))
	}
	start, end := len(*a), len(*a)+n
	*a = (*a)[:end]
	return (*a)[start:end:end]
}

// add returns a pointer to a copy of v.
func (a *arena[T]) add(v T) *T {
	p := &a.take(1)[0]
	*p = v
	return p
}

func (a *arena[T]) reset() {
	clear(*a)
	*a = (*a)[:0]
}
