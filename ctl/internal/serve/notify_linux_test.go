package serve

import (
	"crypto/rand"
	"net"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// TestUnreadNotifySocketDelaysNoStart: a member can inherit the socket of a supervisor that has stopped reading.
func TestUnreadNotifySocketDelaysNoStart(t *testing.T) {
	address := "@holdfast-" + rand.Text()
	socket, err := net.ListenPacket("unixgram", address)
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	t.Setenv("NOTIFY_SOCKET", address)
	var returned atomic.Bool
	go func() {
		status := newStartStatus()
		for i := range 2000 { // exceeds net.unix.max_dgram_qlen, which systemd raises to 512
			status.show(strconv.Itoa(i))
		}
		status.end()
		returned.Store(true)
	}()
	poll.Until(t, "the end of the start", returned.Load)
}
