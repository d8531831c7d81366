//go:build unix

package serve

import (
	"os"
	"os/signal"
	"syscall"
)

// notifyRestart subscribes to the signal that makes "holdfast local" start its exited members, and reports whether
// this system has such a signal.
func notifyRestart(requests chan<- os.Signal) bool {
	signal.Notify(requests, syscall.SIGUSR1)
	return true
}
