package serve

import (
	"errors"
	"net"
	"syscall"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/wal"
)

// Unusable reports whether err means that the WAL can't be used in its current state.
func Unusable(err error) bool {
	return errors.Is(err, wal.ErrCorrupt) || errors.Is(err, wal.ErrHardStateLost) || errors.Is(err, wal.ErrVersion)
}

// StartCode returns the exit code for a server that failed to start. After a boot, the listen address and DNS may
// become available later than the server starts, so those errors are worth a retry.
func StartCode(err error) int {
	var unresolved *net.DNSError
	switch code := serverCode(err); {
	case code != cli.ExitNo:
		return code
	case platform.Is(err, syscall.EADDRNOTAVAIL), errors.As(err, &unresolved):
		return cli.ExitUnavailable
	default:
		return cli.ExitConfig
	}
}

// serverCode returns the exit code for the error that ended a server.
func serverCode(err error) int {
	switch {
	case errors.Is(err, recovery.ErrReadFailed): // the data may be intact, so a supervisor must retry
		return cli.ExitDisk
	case Unusable(err), errors.Is(err, replica.ErrIdentity), errors.Is(err, replica.ErrStateLost),
		errors.Is(err, server.ErrInconsistent), errors.Is(err, server.ErrForeign), errors.Is(err, server.ErrRefused),
		errors.Is(err, server.ErrImportIncomplete), errors.Is(err, server.ErrMemberFolder):
		return cli.ExitData
	case errors.Is(err, wal.ErrFailed), errors.Is(err, wal.ErrNoSpace), platform.Is(err, syscall.EIO), platform.Is(err, syscall.EROFS):
		return cli.ExitDisk
	default:
		return cli.ExitNo
	}
}
