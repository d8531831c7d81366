package serve

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"syscall"
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/wal"
)

// TestServerCode: the exit code says whether a disk has to be replaced or a flag corrected.
func TestServerCode(t *testing.T) {
	path := func(err error) error {
		return fmt.Errorf("wal: repair super: %w", &fs.PathError{Op: "sync", Path: "super", Err: err})
	}
	for _, c := range []struct {
		err  error
		want int
	}{
		{fmt.Errorf("append: %w", wal.ErrFailed), cli.ExitDisk},
		{path(wal.ErrNoSpace), cli.ExitDisk},
		{path(syscall.EIO), cli.ExitDisk},
		{path(syscall.EROFS), cli.ExitDisk},
		{errors.Join(recovery.ErrReadFailed, &wal.CorruptError{}), cli.ExitDisk},
		{&wal.CorruptError{}, cli.ExitData},
		{fmt.Errorf("open: %w", wal.ErrHardStateLost), cli.ExitData},
		{fmt.Errorf("open: %w", wal.ErrVersion), cli.ExitData},
		{fmt.Errorf("open: %w", replica.ErrStateLost), cli.ExitData},
		{path(os.ErrPermission), cli.ExitNo},
		{errors.New("--name must not be empty"), cli.ExitNo},
	} {
		if got := serverCode(c.err); got != c.want {
			t.Errorf("%v: %d, want %d", c.err, got, c.want)
		}
	}
}

// TestStartCode: a service manager starts a server again when the machine may not have been ready for it, and not when
// somebody has to change a setting.
func TestStartCode(t *testing.T) {
	listen := func(err error) error {
		return fmt.Errorf("listen on http://10.0.0.1:2379: %w", &net.OpError{Op: "listen", Err: os.NewSyscallError("bind", err)})
	}
	for _, c := range []struct {
		err  error
		want int
	}{
		{listen(syscall.EADDRNOTAVAIL), cli.ExitUnavailable},
		{listen(syscall.EADDRINUSE), cli.ExitConfig},
		{fmt.Errorf("--discovery-srv: %w", &net.DNSError{Err: "server misbehaving"}), cli.ExitUnavailable},
		{errors.New("--name must not be empty"), cli.ExitConfig},
		{&wal.CorruptError{}, cli.ExitData},
	} {
		if got := StartCode(c.err); got != c.want {
			t.Errorf("%v: %d, want %d", c.err, got, c.want)
		}
	}
}
