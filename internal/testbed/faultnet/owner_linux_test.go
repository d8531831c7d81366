package faultnet

import (
	"net"
	"os"
	"testing"

	"github.com/holdfast-db/holdfast/internal/test/echo"
)

func TestSocketOwner(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	echo.Serve(t, l)
	c := echo.Dial(t, l.Addr().String())
	c.Want("x")
	from, to := c.Conn.LocalAddr().(*net.TCPAddr).Port, c.Conn.RemoteAddr().(*net.TCPAddr).Port
	if got := socketOwner(from, to, []int{1 << 30, os.Getpid()}); got != 1 {
		t.Errorf("owner %d, want the second process", got)
	}
	if got := socketOwner(from, to+1, []int{os.Getpid()}); got != -1 {
		t.Errorf("owner %d of a connection that isn't there", got)
	}
}
