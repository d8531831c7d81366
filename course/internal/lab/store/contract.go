package store

import (
	"bytes"
	"slices"
)

// Guarantees is a set of promises of an engine. Package crashtest describes each promise.
type Guarantees uint

// The guarantees.
const (
	Prefix Guarantees = 1 << iota
	Durable
	Atomic
	ShownIsDurable
	SafeCreation
	Revisions
	History
	AllGuarantees Guarantees = 1<<iota - 1
)

// Contract is the terms on which an engine is checked. The lab has all guarantees and all faults.
type Contract struct {
	Guarantees Guarantees
	Faults     Faults
	// Budget multiplies the work of each search.
	Budget float64
	// ValueBytesMax shortens the values, unless it is 0.
	ValueBytesMax int
}

var labContract = Contract{Guarantees: AllGuarantees, Faults: AllFaults, Budget: 1}

func (c *Contract) promises(g Guarantees) bool { return c.Guarantees&g != 0 }
func (c *Contract) allows(f Faults) bool       { return c.Faults&f != 0 }

// Checks returns the names of the lab's checks that apply to the contract.
func (c *Contract) Checks() (names []string) {
	for _, s := range Stages {
		for _, check := range s.Checks {
			if !check.labOnly && (!check.history || c.promises(History)) && c.Faults&check.needs == check.needs {
				names = append(names, check.Name)
			}
		}
	}
	return names
}

// calls divides the writes of a step among calls of Commit. Outside the lab, a call has one write.
func (c *checker) calls(writes []write) (groups [][]write) {
	if c.lab {
		return [][]write{writes}
	}
	for _, w := range writes {
		size := 1
		if c.promises(Atomic) {
			size = len(w)
		}
		for part := range slices.Chunk(w, size) {
			groups = append(groups, []write{part})
		}
	}
	return groups
}

// concrete returns the writes as the engine gets them.
func (w *world) concrete(writes []write) []write {
	writes = slices.Clone(writes)
	tooLong := func(c change) bool { return w.ValueBytesMax > 0 && len(c.value) > w.ValueBytesMax }
	for i := range writes {
		if writes[i][0].echo {
			writes[i] = write{{key: writes[i][0].key, value: atEveryAlignment(w.lastRecord)}}
		}
		if !slices.ContainsFunc(writes[i], tooLong) {
			continue
		}
		writes[i] = slices.Clone(writes[i])
		for k, c := range writes[i] {
			if tooLong(c) {
				writes[i][k].value = bytes.Clone(c.value[:w.ValueBytesMax])
			}
		}
	}
	return writes
}
