package interchange

import (
	"encoding/binary"
	"encoding/json"

	"go.etcd.io/bbolt"

	"github.com/holdfast-db/holdfast/member/state"
)

// Voters returns the voting members of the cluster that a database was taken from. The file
// must meet the conditions of Read.
func Voters(path string) (voters []state.Member, err error) {
	err = inspect(path, func(tx *bbolt.Tx) error {
		return each(tx, bucketMembers, func(_, row []byte) error {
			// Membership is not imported, so an unreadable row must not block a restore.
			var m memberJSON
			if json.Unmarshal(row, &m) == nil && !m.IsLearner {
				voters = append(voters, state.Member{ID: m.ID, Name: m.Name, PeerURLs: m.PeerURLs})
			}
			return nil
		})
	})
	return voters, err
}

// LastChange returns the revision of the newest row in a database, or 0.
func LastChange(path string) (revision int64, err error) {
	err = inspect(path, func(tx *bbolt.Tx) error {
		if keys := tx.Bucket(bucketKey); keys != nil {
			last, _ := keys.Cursor().Last()
			r, _, _ := decodeRevision(last) // Read reports a malformed row
			revision = r.Main
		}
		return nil
	})
	return revision, err
}

// ClusterVersion returns the version of the etcd cluster that wrote a database, such as "3.5.0", or "".
func ClusterVersion(path string) (version string, err error) {
	err = inspect(path, func(tx *bbolt.Tx) error {
		if cluster := tx.Bucket(bucketCluster); cluster != nil {
			version = string(cluster.Get(nameClusterVersion))
		}
		return nil
	})
	return version, err
}

// AppliedIndex returns the index of the last Raft entry that a database reflects, or 0.
func AppliedIndex(path string) (index uint64, err error) {
	err = inspect(path, func(tx *bbolt.Tx) error {
		if meta := tx.Bucket(bucketMeta); meta != nil && len(meta.Get(nameIndex)) == 8 {
			index = binary.BigEndian.Uint64(meta.Get(nameIndex))
		}
		return nil
	})
	return index, err
}
