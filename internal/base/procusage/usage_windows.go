package procusage

import (
	"os"
	"time"
	"unsafe"

	"golang.org/x/sys/windows"
)

var getProcessMemoryInfo = windows.NewLazySystemDLL("kernel32.dll").NewProc("K32GetProcessMemoryInfo")

// memoryCounters is PROCESS_MEMORY_COUNTERS.
type memoryCounters struct {
	size, pageFaults           uint32
	peakWorkingSet, workingSet uintptr
	_                          [6]uintptr
}

func usageOf(pid int) (Usage, error) {
	h, err := windows.OpenProcess(windows.PROCESS_QUERY_INFORMATION|windows.PROCESS_VM_READ, false, uint32(pid))
	if err != nil {
		return Usage{}, os.NewSyscallError("OpenProcess", err)
	}
	defer windows.CloseHandle(h)
	var created, exited, kernel, user windows.Filetime
	if err := windows.GetProcessTimes(h, &created, &exited, &kernel, &user); err != nil {
		return Usage{}, os.NewSyscallError("GetProcessTimes", err)
	}
	var m memoryCounters
	if ok, _, err := getProcessMemoryInfo.Call(uintptr(h), uintptr(unsafe.Pointer(&m)), unsafe.Sizeof(m)); ok == 0 {
		return Usage{}, os.NewSyscallError("GetProcessMemoryInfo", err)
	}
	span := func(t windows.Filetime) time.Duration {
		return time.Duration(int64(t.HighDateTime)<<32|int64(t.LowDateTime)) * 100 * time.Nanosecond
	}
	return Usage{CPU: span(kernel) + span(user), RSSBytes: int64(m.workingSet), RSSPeak: int64(m.peakWorkingSet)}, nil
}

// Interval is a period at which repeated calls of Of cost little.
const Interval = 20 * time.Millisecond
