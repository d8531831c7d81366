package capacity

import (
	"math"
	"testing"
)

const mib = 1 << 20

func TestFormulas(t *testing.T) {
	for _, c := range []struct{ quota, memory, disk int64 }{
		{2048 * mib, 3840 * mib, 9216 * mib}, {128 * mib, 480 * mib, 1536 * mib}, {0, 0, 0}, {-1, 0, 0},
		{math.MaxInt64, math.MaxInt64, math.MaxInt64},
	} {
		if memory, disk := Memory(c.quota), Disk(c.quota); memory != c.memory || disk != c.disk {
			t.Errorf("quota %d: memory %d, disk %d; want %d, %d", c.quota, memory, disk, c.memory, c.disk)
		}
	}
}

func TestDataFor(t *testing.T) {
	for memory, want := range map[int64]int64{3840 * mib: 2048 * mib, 956 * mib: 400 * mib, 350 * mib: 100 * mib, 0: 0} {
		if got := DataFor(memory); got != want {
			t.Errorf("%d MiB allow %d bytes, want %d", memory/mib, got, want)
		}
	}
	// With the memory of the formula, the quota is reached first.
	for _, quota := range []int64{1, 53249, 1e9 + 1, 8 << 30} {
		if got := DataFor(Memory(quota)); got < quota {
			t.Errorf("the memory for a quota of %d allows only %d bytes", quota, got)
		}
	}
}

func TestAddressSpaceBoundsLimit(t *testing.T) {
	large, small, capped := Limit{8192 * mib, SourceMachine}, Limit{1024 * mib, SourceContainer}, Limit{2048 * mib, SourceAddresses}
	for limit, want := range map[Limit]Limit{large: capped, {}: capped, small: small} {
		if got := limit.addressable(32); got != want || limit.addressable(64) != limit {
			t.Errorf("%v: %v in 32 bits, want %v; %v in 64 bits", limit, got, want, limit.addressable(64))
		}
	}
}

func TestSoftLimit(t *testing.T) {
	const bound = 1024 * mib
	roomy := Usage{Live: 100 * mib, Overhead: 20 * mib}
	if got := roomy.SoftLimit(bound); got >= bound || got < bound*9/10 {
		t.Errorf("soft limit of %d MiB for a bound of 1024 MiB", got/mib)
	}
	listing := roomy
	listing.OffHeap = 300 * mib
	if less := roomy.SoftLimit(bound) - listing.SoftLimit(bound); less != listing.OffHeap {
		t.Errorf("300 MiB off the heap lower the soft limit by %d MiB", less/mib)
	}
	for _, live := range []int64{950 * mib, bound, 10 * bound} {
		u := Usage{Live: live, Overhead: 20 * mib}
		if room := u.SoftLimit(bound) - u.Overhead - live; room < live/20 || room > live/10 {
			t.Errorf("%d MiB live: %d MiB of room for garbage", live/mib, room/mib)
		}
	}
}
