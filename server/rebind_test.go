package server

import (
	"net"
	"net/url"
	"os"
	"testing"

	"github.com/holdfast-db/holdfast/server/internal/front"
	"github.com/holdfast-db/holdfast/server/settings"
)

// A member that starts has copies of all the process's descriptors for a moment (transport/tcp). Another member in the
// process must be able to close its port and bind it again meanwhile, as in a restart.
func TestPortIsFreeWhileAnotherMemberStarts(t *testing.T) {
	for range 200 { // more descriptors make that moment longer
		f, err := os.Open(os.DevNull)
		noError(t, err)
		defer f.Close()
	}
	address, err := url.Parse(freeURL(t))
	noError(t, err)
	other, stop, failed := newCluster(t, 1), make(chan struct{}), make(chan error)
	go func() {
		var listeners []net.Listener
		var err error
		for ; err == nil; front.CloseAll(listeners) {
			select {
			case <-stop:
				failed <- nil
				return
			default:
				listeners, err = front.Listen(&settings.Settings{}, []*url.URL{address}, nil)
			}
		}
		failed <- err
	}()
	defer func() {
		close(stop)
		noError(t, <-failed)
	}()
	for range 10 {
		other.halt(0)
		other.start(0)
	}
}
