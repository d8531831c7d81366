package offheap

import "syscall"

func reserve(size int) []byte {
	b, err := syscall.Mmap(-1, 0, size, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err != nil {
		return nil
	}
	_ = syscall.Madvise(b, syscall.MADV_HUGEPAGE) // a fault for 4 KiB each takes longer; not every kernel can do better
	return b
}

func giveBack(b []byte) {
	if err := syscall.Munmap(b); err != nil {
		panic(err) // only what isn't mapped is refused
	}
}
