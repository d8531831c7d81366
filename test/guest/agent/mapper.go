//go:build linux

package agent

import (
	"encoding/binary"
	"fmt"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// device is a block device of the kernel's device mapper, with one target. The agent makes the system calls itself,
// because a mark after every write would be too slow through dmsetup.
type device struct {
	name  string
	bytes int64
	path  string
}

// newDevice creates a device that lasts until the end of the attempt.
func (t *trial) newDevice(name string, bytes int64, target, parameters string) *device {
	d := &device{name: name, bytes: bytes}
	reply, err := d.call(unix.DM_DEV_CREATE, unix.DmIoctl{}, nil)
	t.must(err)
	d.path = fmt.Sprint("/dev/dm-", unix.Minor(reply.Dev))
	t.cleanup(func() { t.await("the removal of a device", d.remove) })
	t.must(d.load(target, parameters))
	return d
}

// load replaces the target, without syncing a file system on the device.
func (d *device) load(target, parameters string) error {
	spec := unix.DmTargetSpec{Length: uint64(d.bytes / 512)}
	copy(spec.Target_type[:], target)
	table, err := binary.Append(nil, binary.NativeEndian, spec)
	if err != nil {
		return err
	}
	if _, err := d.call(unix.DM_TABLE_LOAD, unix.DmIoctl{Target_count: 1}, append(table, parameters...)); err != nil {
		return fmt.Errorf("%s %s: %w", target, parameters, err)
	}
	_, err = d.call(unix.DM_DEV_SUSPEND, unix.DmIoctl{Flags: unix.DM_SKIP_LOCKFS_FLAG | unix.DM_NOFLUSH_FLAG}, nil) // resumes
	return err
}

// message sends a message to the target. It is safe for concurrent use.
func (d *device) message(text string) error {
	const sectorZero = "\x00\x00\x00\x00\x00\x00\x00\x00"
	_, err := d.call(unix.DM_TARGET_MSG, unix.DmIoctl{}, []byte(sectorZero+text))
	return err
}

func (d *device) remove() error {
	_, err := d.call(unix.DM_DEV_REMOVE, unix.DmIoctl{}, nil)
	return err
}

// call sends a header and a payload that ends with a string, and returns the header of the reply.
func (d *device) call(request uintptr, header unix.DmIoctl, payload []byte) (reply unix.DmIoctl, err error) {
	control, err := os.Open("/dev/mapper/control")
	if err != nil {
		return reply, err
	}
	defer control.Close()
	buffer := make([]byte, unix.SizeofDmIoctl+len(payload)+1)
	header.Version[0] = unix.DM_VERSION_MAJOR
	header.Data_start = unix.SizeofDmIoctl
	header.Data_size = uint32(len(buffer))
	copy(header.Name[:], d.name)
	shared := (*unix.DmIoctl)(unsafe.Pointer(&buffer[0]))
	*shared = header
	copy(buffer[unix.SizeofDmIoctl:], payload)
	if _, _, errno := unix.Syscall(unix.SYS_IOCTL, control.Fd(), request, uintptr(unsafe.Pointer(shared))); errno != 0 {
		return reply, fmt.Errorf("device mapper, request %d for %s: %w", request&0xff, d.name, errno)
	}
	return *shared, nil
}
