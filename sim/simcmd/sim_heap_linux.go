package simcmd

import "syscall"

func adviseLargePages(room []byte) {
	_ = syscall.Madvise(room, syscall.MADV_HUGEPAGE) // a system without them goes on with small ones
}
