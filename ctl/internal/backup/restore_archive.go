package backup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/archive"
	"github.com/holdfast-db/holdfast/ctl/internal/archiveflag"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/member/feed"
	"github.com/holdfast-db/holdfast/server/offline"
	"github.com/holdfast-db/holdfast/server/offline/interchange"
)

// replayed is the point of an archive that a restore installs.
type replayed struct {
	archive.Point
	end, newestEnd feed.Position // of the point's history, and of the archive's newest history
}

// endFor returns the archive's last revision in the history of the data that a restore has set aside, or else in the
// point's history. sameHistory reports whether the point and that data have the same cluster ID and lineage.
func (p *replayed) endFor(r offline.Restored) (end int64, sameHistory bool) {
	matches := func(at feed.Position) bool { return at.Cluster == r.OldCluster && at.Lineage == r.OldLineage }
	switch own, newest := matches(p.end), matches(p.newestEnd); {
	case own && newest:
		return max(p.end.Revision, p.newestEnd.Revision), true
	case newest:
		return p.newestEnd.Revision, false
	default:
		return p.end.Revision, own
	}
}

// replayForRestore sets o.Point if source is a directory, and returns the point. The replay precedes any change to the
// data directory, so an error or an interruption leaves the member as it was.
func replayForRestore(cmd *cobra.Command, source string, target archive.Target, o *offline.ImportOptions) (*replayed, error) {
	if info, err := os.Stat(source); err != nil || !info.IsDir() {
		if err == nil && archive.IsFileName(info.Name()) {
			return nil, cli.ExitWith(cli.ExitUsage, fmt.Errorf("%s is one file of an archive: pass its directory, %s", source, filepath.Dir(source)))
		}
		if err == nil && target != (archive.Target{}) {
			return nil, cli.ExitWith(cli.ExitUsage, fmt.Errorf("%s is a file, which has only one point: omit --to-revision, --to-time and --history, or pass the directory of an archive", source))
		}
		return nil, nil // the restore reports a missing file
	}
	a, err := archiveflag.Open(cmd, source)
	if errors.Is(err, archive.ErrEmpty) {
		return nil, fmt.Errorf("%w, or one snapshot file", err)
	} else if err != nil {
		return nil, err
	}
	a.SkipHashes = o.Unchecked
	restored, err := a.RestoreExactly(target, "--to-revision")
	if err != nil {
		return nil, err
	}
	point := &replayed{Point: restored.Point}
	point.end, point.newestEnd = a.Ends(restored.History)
	point.end.Revision = max(point.end.Revision, restored.Revision)
	o.Point = &offline.ArchivePoint{RevisionMax: a.RevisionMax(), Flags: "--history=" + restored.History}
	o.Point.Write = func(database string) error {
		defer func() { restored.View = nil }()
		return interchange.Write(database, restored.View, nil)
	}
	if target.Revision != 0 {
		o.Point.Flags += fmt.Sprintf(" --to-revision=%d", target.Revision)
		return point, nil
	}
	if target.Time != 0 {
		o.Point.Flags += " --to-time=" + target.Time.String()
	}
	o.Point.OneMember = fmt.Errorf("all members must restore the same point, but a time or the end can differ between machines: run `holdfast archive export %s point.db %s` once, and restore point.db on every member",
		cli.Quoted(source), o.Point.Flags)
	return point, nil
}
