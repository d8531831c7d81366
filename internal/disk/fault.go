package disk

import (
	"errors"
	"strings"
)

// ErrIO is the error of injected I/O faults.
var ErrIO = errors.New("disk: input/output error (injected)")

// ErrStopped is the error of every operation after StopAt has stopped a Mem.
var ErrStopped = errors.New("disk: stopped (injected)")

// Fault is an Injector's decision for one operation. The zero value lets the operation succeed.
type Fault struct {
	// Err makes the operation fail with this error.
	Err error
	// Stored is the number of bytes of a failing write that still reach the file.
	Stored int
	// Lost makes a write report success without storing its data. It is ignored if Err is set, and for other
	// operations.
	Lost bool
	// Shift makes a read return the data that is Shift bytes further into the file (a misdirected read). It is ignored
	// if Err is set, and for other operations.
	Shift int64
	// Wait, if not nil, is called before the operation takes effect. The Mem's lock is released during the call, so
	// other operations and crashes can happen. An error from Wait replaces Err.
	Wait func() error
}

// Injector chooses the fault for each operation of a Mem, before the operation runs. It is called with the Mem's lock
// held, and must not call the Mem's methods.
type Injector func(Op) Fault

// StopAt returns an injector that simulates a crash at the k-th operation that changes the disk. That operation and all
// later operations fail with ErrStopped, so StopAt(1) allows no change.
func StopAt(k int) Injector {
	seen := 0
	return func(op Op) Fault {
		if op.Kind.Changes() {
			seen++
		}
		if seen >= k {
			return Fault{Err: ErrStopped}
		}
		return Fault{}
	}
}

// Times, as the count of FailOn, fails all operations from the n-th on.
const Times = int(^uint(0) >> 1)

// FailOn returns an injector that fails count operations with err, starting with the n-th (counted from 1). Only
// operations of the given kind on names that contain part are counted.
func FailOn(kind OpKind, part string, n, count int, err error) Injector {
	seen := 0
	return func(op Op) Fault {
		if op.Kind != kind || !strings.Contains(op.Name, part) {
			return Fault{}
		}
		seen++
		if seen >= n && seen-n < count {
			return Fault{Err: err}
		}
		return Fault{}
	}
}

// LoseWrites is like FailOn for writes, but the affected writes report success and store nothing.
func LoseWrites(part string, n, count int) Injector {
	strike := FailOn(OpWrite, part, n, count, ErrIO)
	return func(op Op) Fault { return Fault{Lost: strike(op).Err != nil} }
}
