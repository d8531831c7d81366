package search

import (
	"slices"

	"github.com/holdfast-db/holdfast/sim/laboratory/value"
)

// state is a state of the cluster: the fields below, the state of each member, and the messages in flight in ascending
// order, padded with zeros.
type state []uint32

const (
	atParent = iota // the state and the move that first led here; not part of the state's identity
	atMove
	atChecks
	atBudget
	atMembers
)

// table holds the visited states in the order of their discovery, so it is also the queue. It compares whole states.
type table struct {
	width, count int
	chunks       [][]uint32
	slots        []uint32 // open addressing; the number of a state plus 1
}

const chunkStates = 1 << 12

func (t *table) at(i int) state {
	return t.chunks[i/chunkStates][i%chunkStates*t.width:][:t.width]
}

// slot returns the slot that holds a state, or the empty slot for the state.
func (t *table) slot(s state) *uint32 {
	var hash uint64
	for _, n := range s[atChecks:] {
		hash = (hash ^ hash>>32 ^ uint64(n)) * 0x9e3779b97f4a7c15
	}
	for i := hash >> 32; ; i++ {
		slot := &t.slots[i&uint64(len(t.slots)-1)]
		if *slot == 0 || slices.Equal(t.at(int(*slot - 1))[atChecks:], s[atChecks:]) {
			return slot
		}
	}
}

func (t *table) insert(slot *uint32, s state) {
	if t.count%chunkStates == 0 {
		t.chunks = append(t.chunks, make([]uint32, chunkStates*t.width))
	}
	copy(t.at(t.count), s)
	t.count++
	*slot = uint32(t.count)
	if 2*t.count > len(t.slots) {
		t.slots = make([]uint32, 2*len(t.slots))
		for i := range t.count {
			*t.slot(t.at(i)) = uint32(i + 1)
		}
	}
}

// bytes includes the six slots per state that exist while the slots double.
func (t *table) bytes() int64 { return 4 * int64(t.count) * int64(t.width+6) }

// pool numbers values from 1.
type pool[T any] struct {
	items   []*T
	numbers map[value.Key]uint32
}

func (p *pool[T]) at(number uint32) *T { return p.items[number-1] }

// add returns the number of the item with this key, and whether the item is new. An item with the zero key is always new.
func (p *pool[T]) add(key value.Key, item *T) (uint32, bool) {
	if number := p.numbers[key]; number != 0 {
		return number, false
	}
	p.items = append(p.items, item)
	if p.numbers == nil {
		p.numbers = map[value.Key]uint32{}
	}
	if key != (value.Key{}) {
		p.numbers[key] = uint32(len(p.items))
	}
	return uint32(len(p.items)), true
}

// Estimates of memory, in bytes. They include the growth of maps and slices.
const (
	itemBytes   = 160
	memberBytes = 400
	edgeBytes   = 120
	callBytes   = 64
)

// intern returns the number of an immutable item.
func intern[T any](s *Search, p *pool[T], item T) uint32 {
	key, _ := s.keyer.Key(&item)
	number, added := p.add(key, &item)
	if added {
		s.bytes += itemBytes + 8*int64(s.keyer.Size())
	}
	return number
}
