package backup

import (
	"cmp"
	"errors"

	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/offline"
)

// ImportAsOwner is offline.Import for a command that root may run. The new files belong to the owner of the data directory.
func ImportAsOwner(cfg server.Config, file string, o offline.ImportOptions) (offline.Imported, error) {
	dir := cmp.Or(cfg.DataDir, server.DefaultDataDir(cfg.Name))
	end := createAsOwner(file, dir, cfg.WALDir)
	got, err := offline.Import(cfg, file, o)
	end()
	return got, errors.Join(err, keepOwner(dir, cfg.WALDir))
}
