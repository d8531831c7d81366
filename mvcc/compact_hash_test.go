package mvcc

import (
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"testing"
)

// compactionHashes runs a seeded history with queued compactions and a revision bump, and returns the hash of each
// compaction.
func compactionHashes(t *testing.T, s *Store, seed uint64) (all []CompactionHash) {
	r := rand.New(rand.NewPCG(seed, 1))
	step := func(budget int) bool {
		done := s.CompactStep(budget)
		for _, h := range s.hashes {
			if len(all) == 0 || h.Revision > all[len(all)-1].Revision {
				all = append(all, h)
			}
		}
		return done
	}
	finish := func() {
		for !step(5) {
		}
	}
	for i := range 3000 {
		key := numberedKey(r.IntN(1 + r.IntN(600)))
		switch n := r.IntN(100); {
		case i == 1000 && seed%2 == 0:
			finish()
			if err := s.Raise(100); err != nil {
				t.Fatal(err)
			}
		case n < 70:
			mustPut(t, s, key, make([]byte, r.IntN(40)))
		case n < 78:
			s.DeleteKeys([][]byte{key, numberedKey(r.IntN(600))}, nil)
		case n < 82:
			_ = s.Compact(s.rev - r.Int64N(2)*r.Int64N(30)) // may be compacted already
		case n < 83:
			finish()
		default:
			step(1 + r.IntN(9))
		}
	}
	finish()
	return all
}

// Members of different releases compare the hashes of compactions, and one mismatch raises the CORRUPT alarm.
func TestCompactionHashesEqualThoseOfRelease05(t *testing.T) {
	const want uint32 = 0xeb4e3b96 // recorded at commit 302dcab5, which reads every record for each hash
	for _, chunkBytes := range []int{100, 3000, 20_000, 0} {
		for _, hashAll := range []bool{false, true} {
			var sum uint32
			for seed := range uint64(6) {
				s := NewStore(Options{ChunkBytes: chunkBytes})
				if hashAll {
					s.HashAllRecords()
				}
				sum = crc32.Update(sum, castagnoli, fmt.Append(nil, compactionHashes(t, s, seed)))
			}
			if sum != want {
				t.Errorf("chunks of %d bytes, hashing all records %t: the hashes sum up to %#08x, want %#08x", chunkBytes, hashAll, sum, want)
			}
		}
	}
}

func TestHashAllRecordsSeesCorruptMemory(t *testing.T) {
	lastHash := func(hashAll, corrupt bool) uint32 {
		s := NewStore(Options{})
		mustPut(t, s, []byte("old"), []byte("value"))
		for i := range 3 {
			if i == 2 && corrupt {
				s.tree.get([]byte("old")).load().value[0]++
			}
			if i == 2 && hashAll {
				s.HashAllRecords()
			}
			mustPut(t, s, numberedKey(i), nil)
			if err := s.Compact(s.rev); err != nil {
				t.Fatal(err)
			}
			for !s.CompactStep(100) {
			}
		}
		return s.hashes[2].Hash
	}
	if intact, reused, read := lastHash(true, false), lastHash(false, true), lastHash(true, true); reused != intact || read == intact {
		t.Errorf("the hash is %08x; after a corruption it is %08x with reused CRCs, and %08x without, want only the last to differ", intact, reused, read)
	}
}

func TestPartCRC(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	data := make([]byte, 1<<17)
	for i := range data {
		data[i] = byte(r.Uint32())
	}
	for range 100 {
		cuts := []int{0, r.IntN(4), r.IntN(len(data)), r.IntN(len(data)), len(data)}
		slices.Sort(cuts)
		whole := emptyCRC
		for i := range cuts[1:] {
			part := data[cuts[i]:cuts[i+1]]
			whole = whole.then(newPartCRC(crc32.Checksum(part, castagnoli), len(part)))
		}
		if got, want := whole.after(7), crc32.Update(7, castagnoli, data); got != want {
			t.Fatalf("parts cut at %v combine to %08x, want %08x", cuts, got, want)
		}
	}
}
