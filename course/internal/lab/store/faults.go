package store

import (
	"cmp"
	"slices"

	"github.com/holdfast-db/holdfast/internal/disk"
)

// This file restricts a power cut to the faults of a contract, and finds the faults that a failure needs.

// Faults is a set of assumptions about the disk. Package crashtest describes each assumption.
type Faults uint

// The faults.
const (
	Kills Faults = 1 << iota
	PowerCuts
	TornWrites
	GarbageSectors
	ReorderedWrites
	ReorderedNames
	LostNames
	FailedOperations
	DamagedSectors
	AllFaults Faults = 1<<iota - 1
)

// Complete adds the faults that the faults in f imply.
func (f Faults) Complete() Faults {
	if f&GarbageSectors != 0 {
		f |= TornWrites
	}
	if f&(TornWrites|ReorderedWrites|ReorderedNames|LostNames) != 0 {
		f |= PowerCuts
	}
	return f
}

// permitted replaces an ending that the contract excludes.
func (c *Contract) permitted(how ending) ending {
	switch {
	case !c.allows(PowerCuts):
		return kill
	case how == kill && !c.allows(Kills):
		return keepAll
	}
	return how
}

// order has the state that keeps a power cut within the permitted faults.
type order struct {
	permitted, used Faults
	// file identifies the file of an event across renames. Two files may share an identity, which only loses more changes.
	file map[*event]string
	// synced has the events after which a file with an unsynced name was synced in their directory.
	synced map[*event]bool
	// The files and the directories that have lost a change so far.
	cutFiles, cutDirs map[string]bool
}

// newOrder examines the trace back to the event with the number first.
func newOrder(permitted Faults, trace *event, first uint64) order {
	o := order{permitted: permitted, file: map[*event]string{}, synced: map[*event]bool{}, cutFiles: map[string]bool{}, cutDirs: map[string]bool{}}
	lastName, syncedIn := map[string]string{}, map[string]bool{}
	for e := trace; e != nil && e.N >= first; e = e.earlier {
		if e.Kind == disk.OpRename && e.err == nil {
			lastName[e.Name] = cmp.Or(lastName[e.NewName], e.NewName)
		}
		o.file[e], o.synced[e] = cmp.Or(lastName[e.Name], e.Name), syncedIn[e.dir()]
		if e.newName {
			syncedIn[e.dir()] = true
		}
	}
	return o
}

// permits notes that the power cut uses a fault, if the contract has that fault.
func (o *order) permits(f Faults) bool {
	o.used |= o.permitted & f
	return o.permitted&f != 0
}

// keep decides a change of a name or of a size. It overrules the wish to keep a change that follows a lost change.
func (o *order) keep(e *event, wish bool) bool {
	cut := o.cutFiles
	place, fault := o.file[e], ReorderedWrites
	if e.changesName() {
		cut = o.cutDirs
		place, fault = e.dir(), ReorderedNames
	}
	if wish && (!cut[place] || o.permits(fault)) {
		return true
	}
	if e.changesName() && o.synced[e] {
		o.permits(LostNames) // without that fault, the host has synced the directory
	}
	cut[place] = true
	return false
}

// restrict changes the planned sectors of a write to the nearest permitted outcome, and returns the new length.
func (o *order) restrict(e *event, sectors []byte, length int) int {
	file := o.file[e]
	if length == 0 || o.cutFiles[file] && !o.permits(ReorderedWrites) {
		return o.lose(file, sectors)
	}
	for i, s := range sectors {
		if (s == SectorZero || s == SectorGarbage) && !o.permits(GarbageSectors) {
			sectors[i] = SectorOld
		}
	}
	first := slices.IndexFunc(sectors, func(s byte) bool { return s != SectorNew })
	if first < 0 {
		return length
	}
	if slices.ContainsFunc(sectors, func(s byte) bool { return s != SectorOld }) && !o.permits(TornWrites) {
		return o.lose(file, sectors)
	}
	o.cutFiles[file] = true
	// If the sectors persist in order, the write ends in its first bad sector.
	begin := max(0, first*SectorBytes-int(e.Offset%SectorBytes))
	end := min(int(e.Size), (first+1)*SectorBytes-int(e.Offset%SectorBytes))
	switch {
	case sectors[first] == SectorPartial && length < end:
		return length
	case sectors[first] == SectorOld || sectors[first] == SectorPartial:
		end = begin
	}
	if length <= end || o.permits(ReorderedWrites) {
		return length
	}
	if end > begin {
		first++
	}
	o.lose(file, sectors[first:])
	return end
}

func (o *order) lose(file string, sectors []byte) (length int) {
	for i := range sectors {
		sectors[i] = SectorOld
	}
	o.cutFiles[file] = true
	return 0
}

// faults returns the faults that have occurred in the failing run.
func (f *failure) faults() (used Faults) {
	for e := f.trace; e != nil; e = e.earlier {
		used |= e.faults
	}
	return used
}
