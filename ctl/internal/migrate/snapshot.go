package migrate

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"

	"github.com/holdfast-db/holdfast/ctl/internal/backup"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/server/offline/interchange"
)

// snapshot describes a snapshot file as an import would read it.
type snapshot struct {
	*facts      // without hashes
	from        string
	fenced      bool
	keys        int
	adjustments []string
}

// saveSnapshot saves a member's snapshot, and examines the file without keeping its values in memory.
func (m *member) saveSnapshot(file string) (*snapshot, error) {
	if err := backup.SaveSnapshot(m.Context, m.Client, file, m.timeout); err != nil {
		if local := (*fs.PathError)(nil); errors.As(err, &local) {
			return nil, cli.ExitWith(cli.ExitDisk, err)
		}
		return nil, m.explain(m.Explain(err))
	}
	content, report, err := interchange.Load(file, interchange.Options{WithoutValues: true})
	if err != nil {
		return nil, cli.ExitWith(cli.ExitData, m.explain(err))
	}
	s := &snapshot{facts: factsOf(content), from: etcd, keys: int(content.Store.Keys()), adjustments: report.Adjustments}
	s.fenced = slices.Contains(content.Alarms, state.Alarm{Kind: state.AlarmCorrupt})
	if report.Version == "" {
		s.from = holdfast
	}
	return s, nil
}

// checkSnapshotIsSpare refuses a step that would remove the snapshot, unless the old cluster still has the fence or
// the snapshot's keys. The identity proves nothing, because etcd that starts without its data has its former ID.
func (s *step) checkSnapshotIsSpare(c *cluster) error {
	j := s.journal
	_, err := os.Lstat(j.snapshotFile())
	if errors.Is(err, fs.ErrNotExist) || !j.in(prepared, confirmed) || !fence(j.Fence).absentFrom(c) {
		return nil
	}
	continues, err := c.witness(j.Witness).continues(j.Old)
	if err != nil || continues {
		return err
	}
	return cli.ExitWith(cli.ExitData, fmt.Errorf("%s is not fenced, and doesn't show the snapshot's keys at revision %d, as if it was started without its data or has been compacted since, "+
		"so %s may be the last copy: keep that file, and check the data directories of %[1]s; if %[1]s has the right data, move the file away, and repeat this step",
		j.From, j.Old.Revision, j.snapshotFile()))
}

func factsOf(content *state.Import) *facts {
	f := newFacts(content.Store.Revision())
	for _, l := range content.Leases {
		f.addLease(l.ID)
	}
	table := content.Auth.Share()
	f.AuthRevision = table.Revision()
	f.AuthEnabled = table.Enabled()
	table.AscendUsers(func(u *auth.User) bool {
		f.addUser(u.Name, u.Roles)
		return true
	})
	table.AscendRoles(func(r *auth.Role) bool {
		var permissions []string
		for _, p := range r.Permissions {
			permissions = append(permissions, permissionText(int(p.Access), p.Key, p.End))
		}
		f.addRole(r.Name, permissions)
		return true
	})
	return f
}

// fileDigest returns a file's SHA-256, as sha256sum prints it.
func fileDigest(name string) (string, error) {
	file, err := os.Open(name)
	if err != nil {
		return "", err
	}
	defer file.Close()
	digest := sha256.New()
	_, err = io.Copy(digest, file)
	return hex.EncodeToString(digest.Sum(nil)), err
}
