package console

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
)

// leaseID returns the lease that the request names, in the form of leaseText.
func (q *request) leaseID() (int64, error) {
	id, err := strconv.ParseInt(q.Lease, 16, 64)
	if err != nil || id == 0 {
		return 0, failf(kindInvalid, "%q is no lease. Use a lease's ID in hexadecimal.", q.Lease)
	}
	return id, nil
}

// leaseTime returns a lease without its keys.
func leaseTime(ctx context.Context, c *session, q *request) (any, error) {
	id, err := q.leaseID()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	l := &lease{ID: leaseText(id), id: id, Keys: []leasedKey{}}
	return l, l.readTime(ctx, c)
}

// expiry is the outcome of setTTL.
type expiry struct {
	Granted  int64 `json:"granted"` // seconds; the server raises a TTL below its minimum
	Revision int64 `json:"revision"`
}

// setTTL moves a key to a new lease, or to no lease if q.TTL is 0, unless the key has changed after q.Seen. The TTL of an
// existing lease can't be changed, and other keys may share that lease.
func setTTL(ctx context.Context, c *session, q *request) (any, error) {
	if q.Key == "" || q.Seen < 1 {
		return nil, failf(kindInvalid, "The key does not exist. Create the key first.")
	}
	if q.TTL < 0 || q.TTL > clientv3.MaxLeaseTTL {
		return nil, failf(kindInvalid, "The TTL is out of range. Enter 1 to %d seconds.", int64(clientv3.MaxLeaseTTL))
	}
	if err := c.mayChange(only(q.Key)); err != nil {
		return nil, err
	}
	granted, err := c.grant(ctx, q.TTL)
	if err != nil {
		return nil, err
	}
	put := clientv3.OpPut(string(q.Key), "", clientv3.WithIgnoreValue(), clientv3.WithLease(granted.ID))
	r, err := c.commit(ctx, unchangedSince(q.Key, q.Seen), put)
	if err == nil && r.Succeeded {
		return expiry{granted.TTL, r.Header.Revision}, nil
	}
	if is(err, rpctypes.ErrNoSpace) {
		return c.expiryWhenFull(ctx, q, granted)
	}
	if err == errUnknownOutcome || alarmed(err) { // the key may have the lease, and a revocation would delete the key
		return nil, err
	}
	if granted.ID != clientv3.NoLease {
		_ = c.revoke(ctx, int64(granted.ID)) // otherwise the unused lease expires
	}
	if err != nil {
		return nil, err
	}
	return nil, failf(kindConflict, "This attempt changed nothing: %s changed after revision %d.", q.Key, q.Seen)
}

// expiryWhenFull is savedWhenFull for setTTL.
func (c *session) expiryWhenFull(ctx context.Context, q *request, granted *clientv3.LeaseGrantResponse) (any, error) {
	current, err := c.readKey(ctx, q.Key, 0)
	if err != nil {
		return nil, errUnknownOutcome
	}
	if current.GetModRevision() <= q.Seen || current.Lease != int64(granted.ID) {
		return nil, rpctypes.ErrNoSpace
	}
	return expiry{granted.TTL, current.ModRevision}, nil
}

// grant returns no lease for a TTL of 0.
func (c *session) grant(ctx context.Context, ttl int64) (*clientv3.LeaseGrantResponse, error) {
	if ttl == 0 {
		return &clientv3.LeaseGrantResponse{}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	return c.Grant(ctx, ttl)
}

func (c *session) revoke(ctx context.Context, id int64) error {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	_, err := c.Revoke(ctx, clientv3.LeaseID(id))
	return err
}

// revocation describes the keys that the revocation of a lease would delete.
type revocation struct {
	Exists bool        `json:"exists"`
	Count  int         `json:"count"`
	Keys   []key       `json:"keys"`   // the first keys
	Locks  []leasedKey `json:"locks"`  // those of the very first keys that hold or wait for a lock
	Digest string      `json:"digest"` // of all keys
}

// readRevocation fails unless the user may delete every key of the lease.
func (c *session) readRevocation(ctx context.Context, id int64) (*revocation, error) {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	r, err := clientv3.RetryLeaseClient(c.Client).LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: id, Keys: true}, grpc.MaxCallRecvMsgSize(nameBytesMax))
	if tooLarge(err) {
		return nil, failf(kindRefused, "The lease has too many keys to list. Run: %s", c.commandLine("lease revoke", leaseText(id)))
	} else if err != nil {
		return nil, err
	}
	plan, digest := &revocation{Exists: r.GrantedTTL > 0, Count: len(r.Keys), Keys: []key{}, Locks: []leasedKey{}}, sha256.New()
	slices.SortFunc(r.Keys, slices.Compare)
	for _, k := range r.Keys {
		if err := c.mayChange(only(key(k))); err != nil {
			return nil, err
		}
		fmt.Fprintf(digest, "%q", k)
		if len(plan.Keys) < namesMax {
			plan.Keys = append(plan.Keys, key(k))
		}
	}
	plan.Digest = fmt.Sprintf("%x", digest.Sum(nil))
	return plan, nil
}

// planRevoke lists the keys that revokeLease would delete.
func planRevoke(ctx context.Context, c *session, q *request) (any, error) {
	id, err := q.leaseID()
	if err != nil {
		return nil, err
	}
	plan, err := c.readRevocation(ctx, id)
	if err != nil {
		return nil, err
	}
	for _, k := range plan.Keys[:min(len(plan.Keys), keysPerLeaseMax)] {
		kv, err := c.readKey(ctx, k, 0)
		if err != nil {
			return nil, err
		}
		if kv != nil && lockOf(k, kv.Value, id) != "" {
			plan.Locks = append(plan.Locks, leasedKeyOf(kv))
		}
	}
	return plan, nil
}

// revokeLease revokes a lease if its keys are still those of the plan with q.Digest. A revocation has no condition, so a key
// that is attached just after this check is deleted too.
func revokeLease(ctx context.Context, c *session, q *request) (any, error) {
	id, err := q.leaseID()
	if err != nil {
		return nil, err
	}
	plan, err := c.readRevocation(ctx, id)
	if err != nil || !plan.Exists {
		return plan, err
	}
	if plan.Digest != q.Digest {
		return nil, failf(kindConflict, "Nothing was revoked: the lease's keys have changed.")
	}
	switch err := c.revoke(ctx, id); {
	case is(err, rpctypes.ErrLeaseNotFound):
		return &revocation{}, nil
	case err != nil && !changeset.Unwritten(err) && !alarmed(err):
		return nil, errUnknownOutcome
	default:
		return plan, err
	}
}
