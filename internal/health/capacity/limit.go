package capacity

import (
	"errors"
	"math"
	"math/bits"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// Limit is the memory that the process may use before the kernel kills it.
type Limit struct {
	Bytes  int64  // 0: none, or unknown
	Source string // for messages
}

// The values of Limit.Source.
const (
	SourceContainer = "container"
	SourceMachine   = "machine"
	SourceAddresses = "32-bit address space"
	SourceSetting   = "--memory-limit-bytes"
)

// LimitFor returns the limit for a value of --memory-limit-bytes: that value if it is positive, no limit if it is
// negative, and otherwise the result of ReadLimit.
func LimitFor(setting int64) (Limit, error) {
	if setting == 0 {
		return ReadLimit()
	}
	return Limit{max(setting, 0), SourceSetting}, nil
}

// ReadLimit returns the smaller of the container's limit (cgroup v1 or v2, which includes systemd's MemoryMax) and the
// machine's memory. If the container's limit can't be read, ReadLimit returns the machine's memory with the error.
func ReadLimit() (Limit, error) {
	limit, err := readLimit(memlimit.FromCgroup, memlimit.FromSystem)
	return limit.addressable(bits.UintSize), err
}

// addressable caps the limit for a process whose pointers have so many bits. A 32-bit kernel leaves a process 2 or
// 3 GiB of addresses, whatever memory the machine has.
func (l Limit) addressable(pointerBits int) Limit {
	const most = 2 << 30
	if pointerBits == 32 && Smaller(l.Bytes, most) == most {
		return Limit{most, SourceAddresses}
	}
	return l
}

func readLimit(container, machine memlimit.Provider) (Limit, error) {
	var limit Limit
	if bytes, err := machine(); err == nil {
		limit = Limit{int64(min(bytes, math.MaxInt64)), SourceMachine}
	}
	bytes, err := container()
	switch {
	case errors.Is(err, memlimit.ErrNoLimit), errors.Is(err, memlimit.ErrNoCgroup), errors.Is(err, memlimit.ErrCgroupsNotSupported):
	case err != nil:
		return limit, err
	case limit.Bytes == 0 || bytes < uint64(limit.Bytes):
		limit = Limit{int64(min(bytes, math.MaxInt64)), SourceContainer}
	}
	return limit, nil
}
