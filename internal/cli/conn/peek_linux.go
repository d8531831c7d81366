package conn

import (
	"os"
	"syscall"
)

// peekPipe waits for data, and copies the data to buffer without consuming it. It returns 0 after an error.
func peekPipe(pipe *os.File, buffer []byte) int {
	var duplicate [2]int
	if syscall.Pipe2(duplicate[:], syscall.O_CLOEXEC) != nil {
		return 0
	}
	defer syscall.Close(duplicate[0])
	for {
		_, err := syscall.Tee(int(pipe.Fd()), duplicate[1], len(buffer), 0)
		if err != syscall.EINTR {
			break
		}
	}
	syscall.Close(duplicate[1])
	n, _ := syscall.Read(duplicate[0], buffer)
	return max(n, 0)
}
