package settings

import (
	"crypto/sha1"
	"encoding/binary"
	"slices"
	"strconv"
	"strings"
)

// MemberID derives a member's id from its peer URLs and the cluster's token, so
// that the members of a new cluster agree on all ids without exchanging them.
// The rule is etcd's: the first 8 bytes of a SHA-1, which is a name here and no
// secret. A lone member with default flags is 8e9e05c52164694d, as in etcd.
func MemberID(peerURLs []string, token string) uint64 {
	urls := slices.Clone(peerURLs)
	slices.Sort(urls)
	return firstEight([]byte(strings.Join(urls, "") + token))
}

// ClusterID derives a cluster's id from the ids of its first members.
func ClusterID(members []uint64) uint64 {
	ids := slices.Clone(members)
	slices.Sort(ids)
	var b []byte
	for _, id := range ids {
		b = binary.BigEndian.AppendUint64(b, id)
	}
	return firstEight(b)
}

// ImportedClusterID derives the id of a cluster that begins with a snapshot's
// content. Members that begin with other content, or with none, are of another
// cluster, though their flags are the same.
func ImportedClusterID(cluster, content uint64) uint64 {
	return firstEight(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, cluster), content))
}

func firstEight(b []byte) uint64 {
	sum := sha1.Sum(b)
	return binary.BigEndian.Uint64(sum[:8])
}

// Hex prints an id as etcd does.
func Hex(id uint64) string { return strconv.FormatUint(id, 16) }
