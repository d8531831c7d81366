package platform

import (
	"syscall"

	"golang.org/x/sys/windows"
)

// equivalents maps a POSIX error number to the numbers that Windows returns instead. Overlapped socket calls can return
// the ERROR_ form in place of the WSA form.
var equivalents = map[syscall.Errno][]syscall.Errno{
	syscall.EADDRINUSE:      {windows.WSAEADDRINUSE},
	syscall.EADDRNOTAVAIL:   {windows.WSAEADDRNOTAVAIL},
	syscall.EAFNOSUPPORT:    {windows.WSAEAFNOSUPPORT},
	syscall.EPROTONOSUPPORT: {windows.WSAEPROTONOSUPPORT},
	syscall.ECONNREFUSED:    {windows.WSAECONNREFUSED, windows.ERROR_CONNECTION_REFUSED},
	syscall.ECONNRESET:      {windows.WSAECONNRESET, windows.WSAECONNABORTED, windows.ERROR_NETNAME_DELETED, windows.ERROR_CONNECTION_ABORTED},
	syscall.EPIPE:           {windows.WSAESHUTDOWN, windows.ERROR_BROKEN_PIPE, windows.ERROR_NO_DATA},

	syscall.ENOSPC: {windows.ERROR_DISK_FULL, windows.ERROR_HANDLE_DISK_FULL},
	syscall.EDQUOT: {windows.ERROR_DISK_QUOTA_EXCEEDED},
	syscall.EFBIG:  {windows.ERROR_FILE_TOO_LARGE},
	syscall.EROFS:  {windows.ERROR_WRITE_PROTECT},
	syscall.EIO:    {windows.ERROR_IO_DEVICE, windows.ERROR_CRC, windows.ERROR_READ_FAULT, windows.ERROR_WRITE_FAULT},
	syscall.EXDEV:  {windows.ERROR_NOT_SAME_DEVICE},
	syscall.EINVAL: {windows.ERROR_INVALID_PARAMETER, windows.WSAEINVAL},

	syscall.EMFILE: {windows.ERROR_TOO_MANY_OPEN_FILES, windows.WSAEMFILE},
	syscall.ENOMEM: {windows.ERROR_NOT_ENOUGH_MEMORY, windows.ERROR_OUTOFMEMORY, windows.ERROR_NO_SYSTEM_RESOURCES},
	// Another program, such as a virus scanner, has the file open or locked.
	syscall.EAGAIN: {windows.ERROR_SHARING_VIOLATION, windows.ERROR_LOCK_VIOLATION},
}
