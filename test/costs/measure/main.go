// Command measure prints the cost of each operation at N and 10 N of each size, as JSON lines. It must be built with
// -covermode=atomic; see package costs.
package main

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"log"
	"os"
	"runtime"
	"runtime/coverage"
)

type cost struct{ blocks, bytes uint64 }

func main() {
	iterations := 0
	loop := func() {
		for range 10_000 {
			iterations++
		}
	}
	if got := costOf(loop).blocks; got < 10_000 || got > 10_100 {
		log.Fatalf("a loop of %d iterations counts %d blocks; adapt sumCounters to this version of Go", iterations, got)
	}
	out, operations := json.NewEncoder(os.Stdout), operations()
	for _, size := range sizes {
		small, large := newWorld(size, size.n), newWorld(size, 10*size.n)
		for _, op := range operations {
			a, b := op.cheapest(small), op.cheapest(large)
			check(out.Encode(map[string]any{"Row": op.row, "Case": op.name, "Size": size.name,
				"Blocks": [2]uint64{a.blocks, b.blocks}, "Bytes": [2]uint64{a.bytes, b.bytes}}))
		}
	}
}

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}

func costOf(f func()) cost {
	var before, after runtime.MemStats
	check(coverage.ClearCounters())
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	var counters bytes.Buffer
	check(coverage.WriteCounters(&counters))
	return cost{sumCounters(counters.Bytes()), after.TotalAlloc - before.TotalAlloc}
}

// sumCounters adds up a file of coverage counters. The file has a header of 32 bytes, and then a segment: the number of
// functions, the lengths of two tables, those tables, and each function as varints (the number of counters, two IDs and
// the counters).
func sumCounters(file []byte) (sum uint64) {
	segment, order := file[32:], binary.LittleEndian
	rest := segment[16+order.Uint32(segment[8:])+order.Uint32(segment[12:]):]
	next := func() uint64 {
		x, n := binary.Uvarint(rest)
		rest = rest[n:]
		return x
	}
	for range order.Uint64(segment) {
		counters, _, _ := next(), next(), next()
		for range counters {
			sum += next()
		}
	}
	return sum
}
