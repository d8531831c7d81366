package driver

import (
	"io"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
)

// fullFollower is a follower to which the leader offers a snapshot every second.
type fullFollower struct {
	transferBackoff
	second int64
	bytes  int64 // of the snapshot
	room   room
}

func newFullFollower() *fullFollower {
	return &fullFollower{transferBackoff: transferBackoff{election: time.Second}, bytes: 200 << 20, room: room{freeBytes: 100 << 20, walFull: true}}
}

// run returns the seconds at which the follower tries a transfer, counted from the call. Each transfer ends with err.
func (f *fullFollower) run(seconds int64, err error) (tried []int64) {
	for i := range seconds {
		now := time.Unix(f.second, 0)
		f.second++
		if f.admit(now, f.bytes, f.room) {
			f.end(now, f.bytes-f.room.freeBytes, err)
			tried = append(tried, i)
		}
	}
	return tried
}

func TestTransfersBackOff(t *testing.T) {
	want := []int64{0, 1, 6, 16, 36, 76, 156, 316, 636, 956, 1276}
	if got := newFullFollower().run(1300, disk.ErrNoSpace); !slices.Equal(got, want) {
		t.Errorf("transfers at %v, want %v", got, want)
	}
}

func TestRoomEndsTheDelay(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*fullFollower)
		want   []int64
	}{
		"a larger snapshot":   {func(f *fullFollower) { f.bytes++ }, nil},
		"a little more space": {func(f *fullFollower) { f.room.freeBytes += 1 << 20 }, nil},
		"less space":          {func(f *fullFollower) { f.room.freeBytes = 0 }, nil},
		"much more space":     {func(f *fullFollower) { f.room.freeBytes += 17 << 20 }, []int64{0}},
		"room for the WAL":    {func(f *fullFollower) { f.room.walFull = false }, []int64{0}},
		"a smaller snapshot":  {func(f *fullFollower) { f.bytes-- }, []int64{0, 1, 6}},
		"half of a small deficit": {func(f *fullFollower) {
			f.room.freeBytes = f.bytes - 1<<20
			f.run(1, disk.ErrNoSpace)
			f.room.freeBytes += 600 << 10
		}, []int64{0}},
	} {
		f := newFullFollower()
		f.run(400, disk.ErrNoSpace)
		tt.change(f)
		if got := f.run(10, disk.ErrNoSpace); !slices.Equal(got, tt.want) {
			t.Errorf("%s: transfers at %v, want %v", name, got, tt.want)
		}
	}
}

// An interrupted transfer keeps its file, which takes the space that has appeared.
func TestInterruptedTransferIsNotDelayed(t *testing.T) {
	f := newFullFollower()
	f.run(400, disk.ErrNoSpace)
	f.room.freeBytes = f.bytes
	f.run(1, io.ErrUnexpectedEOF)
	f.room.freeBytes = 1 << 20
	if got := f.run(1, nil); len(got) != 1 {
		t.Error("the follower declines the rest of the snapshot")
	}
}
