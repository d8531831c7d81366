package store

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"
)

// TestPowerCutStaysWithinItsFaults infers the faults from the disk alone. Each permitted fault must occur, no other fault
// may occur, and the trace must name each fault that has occurred.
func TestPowerCutStaysWithinItsFaults(t *testing.T) {
	for _, faults := range []Faults{PowerCuts, TornWrites, GarbageSectors, ReorderedWrites, ReorderedNames, LostNames, TornWrites | ReorderedWrites | LostNames} {
		faults = faults.Complete()
		var seen Faults
		for seed := range uint64(400) {
			w := newChecker(nil, &Contract{Faults: faults}, options{}, nil).newWorld()
			w.past, w.host = &past{}, newHost(w)
			w.random = rand.New(rand.NewPCG(seed, 0))
			writeExample(w.host)
			w.end(ending(seed%uint64(endings)), nil)
			visible := visibleFaults(w)
			if visible&^faults != 0 || visible&^w.trace.faults != 0 {
				t.Fatalf("seed %d: the disk shows the faults %b, the trace names %b, and the contract has %b", seed, visible, w.trace.faults, faults)
			}
			seen |= visible
		}
		if seen != faults {
			t.Errorf("the disks show the faults %b, want %b", seen, faults)
		}
	}
}

const exampleWrite = 1300

// writeExample appends three times to a file that it renames meanwhile, creates three files, and syncs a further file.
func writeExample(h *host) {
	must(h.MkdirAll("names"))
	must(h.MkdirAll("synced"))
	log, err := h.Create("old")
	must(err)
	must(h.SyncDir("."))
	for i := range 3 {
		_, err = log.WriteAt(bytes.Repeat([]byte{1}, exampleWrite), int64(i*exampleWrite))
		must(err)
		if i == 0 {
			must(h.Rename("old", "log"))
			must(h.SyncDir("."))
		}
		_, err = h.Create(fmt.Sprint("names/", i))
		must(err)
	}
	f, err := h.Create("synced/file")
	must(err)
	must(f.SyncData())
}

func visibleFaults(w *world) (f Faults) {
	size, _ := w.mem.SizeOf("log")
	data, _ := w.mem.Peek("log", 0, size)
	written := len(data) - len(bytes.TrimLeft(data, "\x01"))
	if written < 3*exampleWrite {
		f |= PowerCuts
	}
	if written%exampleWrite != 0 {
		f |= TornWrites
	}
	if bytes.ContainsFunc(data, func(r rune) bool { return r > 1 }) {
		f |= GarbageSectors
	}
	if len(data) > (written/SectorBytes+1)*SectorBytes { // the file continues after its first bad sector
		f |= ReorderedWrites
	}
	if names, _ := w.mem.List("names"); len(names) > 0 && names[len(names)-1] != fmt.Sprint(len(names)-1) {
		f |= ReorderedNames
	}
	if !exists(w.mem, "synced/file") {
		f |= LostNames
	}
	return f
}
