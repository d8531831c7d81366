package coordination

import (
	"context"
	"hash/crc32"
	"math/rand/v2"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// Two instances of register that contend for a key must know which is newer, even if they have never seen each other. The
// key and the value are the user's, so an instance chooses lease IDs that contain the store's revision at its start:
//
//	| 4 bits: 0 | 12 bits: checksum of the key | 40 bits: revision | 8 bits: random |
//
// A member assigns only higher IDs. The checksum tells such an ID from the IDs of etcd and of other clients.
const (
	randomBits   = 8
	revisionBits = 40
	checksumBits = 12
)

func keyChecksum(key string) int64 {
	return int64(crc32.ChecksumIEEE([]byte(key)) % (1 << checksumBits))
}

// startOf returns the revision at which a lease's instance started, or 0 if the ID has no revision.
func (r *registration) startOf(id clientv3.LeaseID) int64 {
	if int64(id)>>(revisionBits+randomBits) != keyChecksum(r.key) {
		return 0
	}
	return int64(id) >> randomBits % (1 << revisionBits)
}

// outranks reports whether the key belongs to an older instance, or to this instance's past. A predecessor without such an
// ID may be any client. If that client has overwritten the key, and not filled a vacancy, it would do so again.
func (r *registration) outranks(current *mvccpb.KeyValue) bool {
	id := clientv3.LeaseID(current.Lease)
	if start := r.startOf(id); start > 0 && id != r.previous {
		return start < r.start
	}
	return id == r.previous || id == r.replaced && current.Version == 1
}

// grant returns a request for this instance's next lease. If the ID is taken, the next attempt has another ID.
func (r *registration) grant() request[*lease] {
	if r.start == 0 || r.start >= 1<<revisionBits {
		return grant(r.ttl)
	}
	base := (keyChecksum(r.key)<<revisionBits | r.start) << randomBits
	return func(ctx context.Context, client *clientv3.Client) (*lease, error) {
		return grantID(base|rand.Int64N(1<<randomBits), r.ttl)(ctx, client)
	}
}
