package sim

import (
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/disk/diskmodel"
	"github.com/holdfast-db/holdfast/sim/internal/syntax"
)

// diskLines are a scenario's "disk" lines. Each holds one line of a disk profile, so a scenario needs no other file.
type diskLines struct {
	first   syntax.Place // zero without such lines
	builder diskmodel.Builder
	profile *diskmodel.Profile // set by finish
}

// read parses the arguments of "disk".
func (d *diskLines) read(t *tokens) error {
	at := t.Place()
	if d.first.Line == 0 {
		d.first = at
	}
	words := t.Rest()
	switch {
	case len(words) == 0:
		return at.Fail("expected a setting of a disk profile, or a built-in profile (%s)", strings.Join(diskmodel.Names(), ", "))
	case strings.ContainsAny(words[0], `./\`):
		return at.Fail(`a scenario reads no files; pass %q with --disk-profile, or copy each of its lines after the word "disk"`, words[0])
	}
	if err := d.builder.AddLine(strings.Join(words, " ")); err != nil {
		return at.Fail("%v", err)
	}
	return nil
}

// finish builds the profile after the scenario's last line.
func (d *diskLines) finish(s *Scenario) (err error) {
	if d.first.Line == 0 {
		return nil
	}
	other, conflict := s.experiment.given["fsync"]
	for _, set := range s.settings {
		if set.name == "Disk.SyncMean" {
			other, conflict = set.at, true
		}
	}
	if conflict {
		return other.Fail("the disk setting on line %d already determines the duration of a sync; remove one of the two lines", d.first.Line)
	}
	if d.profile, err = d.builder.Profile(); err != nil {
		return d.first.Fail("%v", err)
	}
	return nil
}

// diskProfile returns nil if Options.DiskProfile is empty.
func (o *Options) diskProfile() (*diskmodel.Profile, error) {
	if o.DiskProfile == "" {
		return nil, nil
	}
	profile, err := diskmodel.Parse(o.DiskProfile)
	if err != nil {
		return nil, fmt.Errorf("sim: Options.DiskProfile: %w", err)
	}
	return profile, nil
}

func (o *Options) mustDiskProfile() *diskmodel.Profile {
	profile, err := o.diskProfile()
	if err != nil {
		panic(err)
	}
	return profile
}

// useDisk gives all members the profile, unless it is nil.
func (p *Plan) useDisk(profile *diskmodel.Profile) {
	if profile != nil {
		p.diskProfile, p.Disk.SyncMean = profile, profile.Sustained().Microseconds()
	}
}

// modelledDisk is the state of a disk with a profile. The state outlasts the member's processes.
type modelledDisk struct {
	model    *diskmodel.Disk
	unsynced map[string]int64 // bytes, by file name
	syncing  int64            // the bytes of the sync that began last
}

// countBytes follows an operation that begins.
func (m *modelledDisk) countBytes(op disk.Op) {
	switch op.Kind {
	case disk.OpWrite:
		if m.unsynced == nil {
			m.unsynced = map[string]int64{}
		}
		m.unsynced[op.Name] += op.Size
	case disk.OpSync, disk.OpSyncDir:
		m.syncing = m.unsynced[op.Name]
		delete(m.unsynced, op.Name)
	case disk.OpRemove:
		delete(m.unsynced, op.Name)
	}
}

// modelledSyncMicros returns the duration of the sync that has just begun.
func (n *Node) modelledSyncMicros() int64 {
	m, now := &n.disk.modelled, time.Duration(n.w.now)*time.Microsecond
	if m.model == nil {
		m.model = diskmodel.New(n.w.plan.diskProfile, n.w.diskDraw.Rand, now)
	}
	return max(syncMicrosMin, m.model.Sync(now, m.syncing).Microseconds())
}

// resetCredits returns all disks to the profile's initial balance. A scenario's first load calls resetCredits, because
// the credits of an idle election timeout would otherwise inflate a short measurement.
func (w *World) resetCredits() {
	for _, n := range w.nodes {
		n.disk.modelled.model = nil
	}
}
