// Package active switches one mutant of sim/mutants/generated on. The rewritten copy of the engine imports the package,
// which therefore can't be internal to sim.
//
// A run reaches a mutant when the mutant would change a value: a dropped guard's condition is true, a shifted
// comparison has equal operands, a disk call fails, or a dropped sync, an assignment or a constant is executed. A run
// that doesn't reach a mutant can't kill the mutant.
package active

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"sync/atomic"

	"github.com/holdfast-db/holdfast/internal/disk"
	_ "github.com/holdfast-db/holdfast/sim/laboratory/runlimit" // ends a mutant that loops or allocates without end
)

const (
	// MutantVariable holds the number of the active mutant. Numbers start at 1.
	MutantVariable = "GENERATED_MUTANT"
	// ReachVariable names a file. The process appends a mutant's number when it has reached the mutant 1, 2, 4, … times.
	ReachVariable = "GENERATED_MUTANT_REACH"
	// NumberMax is the highest number of a mutant.
	NumberMax = 1<<15 - 1
)

var (
	number, _ = strconv.Atoi(os.Getenv(MutantVariable))                           // 0 if no mutant is active
	reach, _  = os.OpenFile(os.Getenv(ReachVariable), os.O_WRONLY|os.O_APPEND, 0) // nil if the variable is not set
	counts    [NumberMax + 1]atomic.Uint64
)

// reached reports whether mutant n is active.
func reached(n int) bool {
	if reach != nil {
		record(n)
	}
	return n == number
}

// record allocates nothing, because tests count the engine's allocations.
func record(n int) {
	count := counts[n].Add(1)
	if count&(count-1) != 0 {
		return
	}
	bytes := [2]byte{byte(n), byte(n >> 8)}
	if _, err := reach.Write(bytes[:]); err != nil {
		panic(fmt.Sprintf("record a reached mutant: %v", err))
	}
}

// Guard returns a guard's condition, or false for the active mutant.
func Guard(n int, condition bool) bool { return condition && !reached(n) }

// Force returns a condition, or true for the active mutant.
func Force(n int, condition bool) bool { return condition || reached(n) }

type integer interface {
	~int | ~int8 | ~int16 | ~int32 | ~int64 | ~uint | ~uint8 | ~uint16 | ~uint32 | ~uint64 | ~uintptr
}

// Raise returns a constant, or the constant plus 1 for the active mutant.
func Raise[T integer](n int, constant T) T {
	if reached(n) {
		return constant + 1
	}
	return constant
}

// Less returns a < b, or a <= b for the active mutant.
func Less[T cmp.Ordered](n int, a, b T) bool { return a < b || a == b && reached(n) }

// AtMost returns a <= b, or a < b for the active mutant.
func AtMost[T cmp.Ordered](n int, a, b T) bool { return a < b || a == b && !reached(n) }

// Greater returns a > b, or a >= b for the active mutant.
func Greater[T cmp.Ordered](n int, a, b T) bool { return a > b || a == b && reached(n) }

// AtLeast returns a >= b, or a > b for the active mutant.
func AtLeast[T cmp.Ordered](n int, a, b T) bool { return a > b || a == b && !reached(n) }

// Sync calls sync, except for the active mutant.
func Sync(n int, sync func() error) error {
	if reached(n) {
		return nil
	}
	return sync()
}

// Error returns err, or nil if err is a failure and the mutant is active.
func Error(n int, err error) error {
	if failure(err) && reached(n) {
		return nil
	}
	return err
}

// failure reports whether the disk has failed. The other errors are ordinary answers, or mean that the simulated process
// has ended. Nearly every run has such errors, which would crowd out the few runs with a failure.
func failure(err error) bool {
	return err != nil && err != io.EOF && !errors.Is(err, disk.ErrNotExist) && !errors.Is(err, disk.ErrExist) && !errors.Is(err, disk.ErrStopped)
}

// Pair holds the results of a call, because Go passes two results to a function only as its sole arguments.
type Pair[T any] struct {
	value T
	err   error
}

// Results returns a call's results as a Pair.
func Results[T any](value T, err error) Pair[T] { return Pair[T]{value, err} }

// Ignore returns the results, without a failure for the active mutant.
func (p Pair[T]) Ignore(n int) (T, error) { return p.value, Error(n, p.err) }
