package console

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
)

// The limits of the view.
const (
	leasesMax       = 500
	leasesReadMax   = 1000 // that are asked for their keys
	keysPerLeaseMax = 10
	listBytesMax    = 1 << 20 // of a response that lists leases or a lease's keys; the API has no limit for those
	parallelMax     = 8       // requests
)

// leasedKey is a key with a lease.
type leasedKey struct {
	Key     key       `json:"key"`
	Value   string    `json:"value"`             // an excerpt
	Address string    `json:"address,omitempty"` // in a JSON value
	Created int64     `json:"created"`
	Lease   string    `json:"lease"`
	Owner   string    `json:"owner"`            // the process, if "holdfast lock" created the key
	Host    string    `json:"host"`             // of Owner
	Started time.Time `json:"started,omitzero"` // of Owner, by the clock of Host
	lease   int64
}

func leasedKeyOf(kv *mvccpb.KeyValue) leasedKey {
	k := leasedKey{Key: key(kv.Key), Value: excerpt(kv.Value), Created: kv.CreateRevision, Lease: leaseText(kv.Lease), lease: kv.Lease}
	k.Address = addressOf(kv.Value)
	if owner := changeset.LockOwnerOf(kv.Value); owner != nil {
		k.Owner, k.Host, k.Started = owner.String(), key(owner.Host).String(), owner.Started
	}
	return k
}

type lease struct {
	ID        string      `json:"id"`
	Remaining int64       `json:"remaining"` // seconds; negative if the lease has expired
	Granted   int64       `json:"granted"`   // seconds
	Keys      []leasedKey `json:"keys"`
	More      bool        `json:"more"`      // the lease has further keys
	Protected bool        `json:"protected"` // the user may not change one of the keys, and so may not revoke the lease
	id        int64
	locks     []key // in which the lease took part a moment ago
}

func (l *lease) empty() bool { return len(l.Keys) == 0 && !l.More }

// keysFirst moves the leases without keys to the end, and returns the number of the others.
func keysFirst(leases []*lease) int {
	empty := slices.DeleteFunc(slices.Clone(leases), func(l *lease) bool { return !l.empty() })
	n := len(slices.DeleteFunc(leases, (*lease).empty))
	copy(leases[n:], empty)
	return n
}

// serviceView is the view of services and locks.
type serviceView struct {
	Leases []*lease `json:"leases"`
	Locks  []*lock  `json:"locks"`
	Notes  []string `json:"notes"` // why the view is incomplete
}

// services returns the leases that have keys under the prefix q.Key, and the locks and elections that those keys form.
func services(ctx context.Context, c *session, q *request) (any, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*c.timeout)
	defer cancel()
	v := &serviceView{Leases: []*lease{}, Notes: []string{}}
	listed, err := false, error(nil)
	if q.Key == "" {
		listed, err = v.listLeases(ctx, c)
	}
	if !listed && err == nil {
		err = v.scanLeases(ctx, c, q.Key)
	}
	if err != nil {
		return nil, err
	}
	// A busy lock may get new leases faster than they can be read, so the page names the locks that it has seen.
	names := q.Locks[:min(len(q.Locks), leasesMax)]
	for _, l := range v.Leases {
		names = append(names, l.locks...)
	}
	if v.Locks, err = readLocks(ctx, c, names); err != nil {
		return nil, err
	}
	err = v.addContenders(ctx, c)
	v.Leases = slices.DeleteFunc(v.Leases, func(l *lease) bool { return l.Remaining < 0 })
	keysFirst(v.Leases)
	for _, l := range v.Leases {
		forbidden := func(k leasedKey) bool { return c.mayChange(only(k.Key)) != nil }
		l.Protected = slices.ContainsFunc(l.Keys, forbidden) || l.More && len(c.write) == 0
	}
	if slices.ContainsFunc(v.Leases, func(l *lease) bool { return l.More }) {
		v.Notes = append(v.Notes, "Partial: a lease has more keys than are shown. Enter a longer prefix to see others.")
	}
	return v, err
}

// addContenders adds the leases of holders and waiters that the view lacks.
func (v *serviceView) addContenders(ctx context.Context, c *session) error {
	known := len(v.Leases)
	for _, l := range v.Locks {
		for _, k := range l.Queue {
			if k.lease != 0 && len(v.Leases) < known+leasesMax && !v.has(k.lease) {
				v.Leases = append(v.Leases, &lease{ID: k.Lease, id: k.lease, Keys: []leasedKey{k}})
			}
		}
	}
	return inParallel(v.Leases[known:], func(l *lease) error { return l.readTime(ctx, c) })
}

// noteLock records the lock that a key belongs to, if any.
func (l *lease) noteLock(k key, value []byte) {
	if name := lockOf(k, value, l.id); name != "" && len(l.locks) < keysPerLeaseMax {
		l.locks = append(l.locks, name)
	}
}

func tooLarge(err error) bool {
	return status.Code(err) == codes.ResourceExhausted && !is(err, rpctypes.ErrNoSpace)
}

// listLeases asks for all leases. It returns false if the server won't list them: the user must be permitted to read
// the keys of every lease.
func (v *serviceView) listLeases(ctx context.Context, c *session) (bool, error) {
	all, err := clientv3.RetryLeaseClient(c.Client).LeaseLeases(ctx, &pb.LeaseLeasesRequest{}, grpc.MaxCallRecvMsgSize(listBytesMax))
	if err == nil {
		slices.SortFunc(all.Leases, func(a, b *pb.LeaseStatus) int { return cmp.Compare(a.ID, b.ID) })
		err = v.selectLeases(ctx, c, all.Leases)
	}
	switch {
	case denied(err):
		v.Notes = append(v.Notes, "This user may not list all leases. Only leases of keys that the user may read are shown.")
	case unanswered(err):
		return false, failf(kindUnavailable, "The list of leases needs a quorum, but the member does not respond, or has no leader.")
	case tooLarge(err):
		v.Notes = append(v.Notes, "The cluster has too many leases to list. Leases were found through their keys.")
	default:
		if len(all.GetLeases()) > leasesMax {
			v.Notes = append(v.Notes, fmt.Sprintf("Partial: %d of %d leases are shown, those with keys first. Enter a prefix to see others.", leasesMax, len(all.Leases)))
		}
		return true, err
	}
	v.Leases = []*lease{}
	return false, nil
}

// selectLeases fills the view with leases that have keys, and then with others. Leases without keys can be too many to
// ask one by one, so the rest is found through the keys.
func (v *serviceView) selectLeases(ctx context.Context, c *session, all []*pb.LeaseStatus) error {
	var read []*lease
	for batch := range slices.Chunk(all[:min(len(all), leasesReadMax)], leasesMax) {
		for _, l := range batch {
			read = append(read, &lease{ID: leaseText(l.ID), id: l.ID, Keys: []leasedKey{}})
		}
		if err := inParallel(read[len(read)-len(batch):], func(l *lease) error { return l.readKeys(ctx, c) }); err != nil {
			return err
		}
		if keysFirst(read) >= leasesMax {
			break
		}
	}
	if len(read) < len(all) && keysFirst(read) < leasesMax {
		if err := v.scanLeases(ctx, c, ""); err != nil {
			return err
		}
	}
	for _, l := range read {
		if len(v.Leases) < leasesMax && !v.has(l.id) {
			v.Leases = append(v.Leases, l)
		}
	}
	return nil
}

func (v *serviceView) has(id int64) bool {
	return slices.ContainsFunc(v.Leases, func(l *lease) bool { return l.id == id })
}

// readKeys reads the remaining time and the first keys of a lease.
func (l *lease) readKeys(ctx context.Context, c *session) error {
	r, err := clientv3.RetryLeaseClient(c.Client).LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: l.id, Keys: true}, grpc.MaxCallRecvMsgSize(listBytesMax))
	if tooLarge(err) {
		l.More = true
		return l.readTime(ctx, c)
	} else if err != nil {
		return err
	}
	l.Remaining, l.Granted, l.More = r.TTL, r.GrantedTTL, len(r.Keys) > keysPerLeaseMax
	slices.SortFunc(r.Keys, slices.Compare)
	for i, k := range r.Keys {
		if i >= keysPerLeaseMax {
			l.noteLock(key(k), nil)
			continue
		}
		got, err := c.get(ctx, key(k))
		if err != nil {
			return err
		}
		kv := first(got.Kvs)
		l.noteLock(key(k), kv.GetValue())
		if kv.GetLease() == l.id {
			l.Keys = append(l.Keys, leasedKeyOf(kv))
		}
	}
	return nil
}

func (l *lease) readTime(ctx context.Context, c *session) error {
	r, err := c.TimeToLive(ctx, clientv3.LeaseID(l.id))
	if err == nil {
		l.Remaining, l.Granted = r.TTL, r.GrantedTTL
	}
	return err
}

// scanLeases finds leases through the readable keys under a prefix. Each permitted range gets its own scan, so that a
// large range doesn't hide the others.
func (v *serviceView) scanLeases(ctx context.Context, c *session, prefix key) error {
	parts, err := c.readable(under(prefix))
	if err != nil {
		return err
	}
	found := map[int64]*lease{}
	visit := func(kv *mvccpb.KeyValue) bool {
		if kv.Lease == 0 {
			return true
		}
		l := found[kv.Lease]
		if l == nil {
			if len(found) == leasesMax {
				return false
			}
			l = &lease{ID: leaseText(kv.Lease), id: kv.Lease}
			found[kv.Lease] = l
		}
		l.noteLock(key(kv.Key), kv.Value)
		if len(l.Keys) < keysPerLeaseMax {
			l.Keys = append(l.Keys, leasedKeyOf(kv))
		} else {
			l.More = true
		}
		return true
	}
	for _, part := range parts {
		s := &scanner{session: c, values: true, share: len(parts)} // etcd omits the lease from a keys-only response
		next, err := s.scan(ctx, spans{part}, visit)
		if err != nil {
			return err
		}
		if next != "" {
			v.Notes = append(v.Notes, fmt.Sprintf("Partial: the search of %s stopped at %s. Enter a longer prefix to see later keys.", part, next))
		}
	}
	for _, id := range slices.Sorted(maps.Keys(found)) {
		v.Leases = append(v.Leases, found[id])
	}
	return inParallel(v.Leases, func(l *lease) error { return l.readTime(ctx, c) })
}

// inParallel calls do for each item, and returns the error of the first item that has one.
func inParallel[T any](items []T, do func(T) error) error {
	errs := make([]error, len(items))
	slots := make(chan struct{}, parallelMax)
	var work sync.WaitGroup
	for i, item := range items {
		slots <- struct{}{}
		work.Go(func() {
			errs[i] = do(item)
			<-slots
		})
	}
	work.Wait()
	return cmp.Or(errs...)
}
