//go:build !linux

package conn

import "os"

// peekPipe finds no data, because only Linux has tee(2).
func peekPipe(*os.File, []byte) int { return 0 }
