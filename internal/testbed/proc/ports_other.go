//go:build !linux

package proc

import "net"

func closeProbe(l net.Listener) { l.Close() }
