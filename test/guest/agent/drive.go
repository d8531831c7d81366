//go:build linux

package agent

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

const mib = 1 << 20

// roomy is the size of a volume that a part doesn't fill.
const roomy = 2048 * mib

// formatters are the commands that create file systems. They have the default layouts, except that ext4 has blocks of
// 4 KiB at every size and reserves nothing for root. The drive is already zeroed.
var formatters = map[string]string{
	"ext4":  "mkfs.ext4 -q -b 4096 -m 0 -E nodiscard,assume_storage_prezeroed=1",
	"xfs":   "mkfs.xfs -q -K",
	"btrfs": "mkfs.btrfs -q -K",
}

// volume is a partition of the drive, with a file system.
type volume struct {
	fs           string
	dir          string
	start, bytes int64
	// The next two fields describe the partition while it is attached.
	device *device
	place  string // the drive and the first sector
}

// drive is the list of partitions on dataDisk, or on a device above that disk.
type drive []*volume

// newDrive zeroes dataDisk, and divides it into one volume for each file system.
func (t *trial) newDrive(bytes int64, fileSystems ...string) (d drive) {
	for i, fs := range fileSystems {
		d = append(d, &volume{fs: fs, dir: fmt.Sprint("/mnt/", i), start: int64(i) * bytes, bytes: bytes})
	}
	t.zero(d)
	return d
}

func (d drive) bytes() int64 { return int64(len(d)) * d[0].bytes }

func (t *trial) zero(d drive) {
	disk := t.openDirect(dataDisk)
	defer disk.Close()
	t.must(unix.Fallocate(int(disk.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, 0, d.bytes()))
}

// openDirect opens a device without the page cache, which the devices above it would bypass.
func (t *trial) openDirect(path string) *os.File {
	file, err := os.OpenFile(path, os.O_RDWR|unix.O_DIRECT, 0)
	t.must(err)
	return file
}

// format creates the file systems on a device, and mounts them until the end of the attempt.
func (t *trial) format(d drive, path string) {
	for i, v := range d {
		t.attach(v, i, path)
		t.run(formatters[v.fs] + " " + v.device.path)
		t.mount(v)
		t.must(os.Chown(v.dir, memberUser, memberUser))
	}
	unix.Sync()
}

func (t *trial) attach(v *volume, number int, path string) {
	v.place = fmt.Sprint(path, " ", v.start/512)
	v.device = t.newDevice(fmt.Sprint("volume", number), v.bytes, "linear", v.place)
}

// mount mounts a volume with the default options, until the end of the attempt.
func (t *trial) mount(v *volume) {
	t.must(mount(v.device.path, v.dir, v.fs, 0))
	t.cleanup(func() { t.must(unix.Unmount(v.dir, 0)) })
}

// failWrites makes every write to the volume fail, until heal is called. Reads still work.
func (v *volume) failWrites() error {
	return v.device.load("flakey", v.place+" 0 999999 1 error_writes")
}

func (v *volume) heal() error { return v.device.load("linear", v.place) }

// usedMiB returns the space that isn't available, which includes the file system's own.
func (v *volume) usedMiB() int64 {
	var s unix.Statfs_t
	if unix.Statfs(v.dir, &s) != nil {
		return 0
	}
	return (v.bytes - int64(s.Bavail)*int64(s.Bsize)) / mib
}

// fill takes all free space for a file, and returns the file's name.
func (t *trial) fill(v *volume) string {
	file, err := os.Create(v.dir + "/ballast")
	t.must(err)
	defer file.Close()
	var size int64
	for step := int64(64 * mib); step >= 4096; {
		err := unix.Fallocate(int(file.Fd()), 0, size, step)
		if errors.Is(err, unix.ENOSPC) {
			step /= 4
			continue
		}
		t.must(err)
		size += step
	}
	return file.Name()
}
