//go:build !unix

package serve

import "os"

func notifyRestart(chan<- os.Signal) bool { return false }
