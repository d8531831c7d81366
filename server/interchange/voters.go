package interchange

import (
	"encoding/json"
	"errors"
	"fmt"

	"go.etcd.io/bbolt"

	"github.com/holdfast-db/holdfast/server/state"
)

// Voters returns the voting members of the cluster that a database was taken from. The file
// must meet the conditions of Read.
func Voters(path string) (voters []state.Member, err error) {
	if err := checkFile(path); err != nil {
		return nil, err
	}
	db, err := bbolt.Open(path, 0o400, &bbolt.Options{ReadOnly: true})
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrBadFile, err)
	}
	err = db.View(func(tx *bbolt.Tx) error {
		return each(tx, bucketMembers, func(_, row []byte) error {
			// Membership is not imported, so an unreadable row must not block a restore.
			var m memberJSON
			if json.Unmarshal(row, &m) == nil && !m.IsLearner {
				voters = append(voters, state.Member{ID: m.ID, Name: m.Name, PeerURLs: m.PeerURLs})
			}
			return nil
		})
	})
	return voters, errors.Join(err, db.Close())
}
