package socket

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// pair returns both ends of a connection.
func pair(t *testing.T, network string) (near, far net.Conn) {
	t.Helper()
	address := "127.0.0.1:0"
	if network == "unix" {
		address = filepath.Join(t.TempDir(), "socket")
	}
	l, err := net.Listen(network, address)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if near, err = net.Dial(network, l.Addr().String()); err != nil {
		t.Fatal(err)
	}
	if far, err = l.Accept(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { near.Close(); far.Close() })
	return near, far
}

// TestTransfer: all that is written arrives, also if the socket takes it in parts.
func TestTransfer(t *testing.T) {
	for _, network := range []string{"tcp", "unix"} {
		t.Run(network, func(t *testing.T) {
			near, far := pair(t, network)
			sent := bytes.Repeat([]byte("0123456789abcdef"), 1<<20)
			go func() {
				if n, err := New(near).Write(sent); n != len(sent) || err != nil {
					t.Errorf("%d written, %v", n, err)
				}
				near.Close()
			}()
			got, err := io.ReadAll(New(far))
			if err != nil || !bytes.Equal(got, sent) {
				t.Errorf("%d bytes of %d, %v", len(got), len(sent), err)
			}
		})
	}
}

// TestWriteNow: it takes what the socket takes, and doesn't wait for the rest.
func TestWriteNow(t *testing.T) {
	near, far := pair(t, "tcp")
	c, sent := New(near).(*Conn), bytes.Repeat([]byte("x"), 64<<20)
	if n := c.WriteNow(sent[:10]); n != 10 {
		t.Fatalf("%d bytes of 10", n)
	}
	n := c.WriteNow(sent)
	if n == 0 || n == len(sent) {
		t.Fatalf("%d bytes of %d", n, len(sent))
	}
	if more := c.WriteNow(sent); more > n {
		t.Errorf("%d more", more)
	}
	if err := c.SetWriteDeadline(time.Now().Add(-1)); err != nil {
		t.Fatal(err)
	}
	if n := c.WriteNow(sent); n != 0 {
		t.Errorf("%d bytes after the deadline", n)
	}
	far.Close()
}

// TestWritesAreWhole: what one goroutine writes isn't torn by another's, and WriteNow waits for neither.
func TestWritesAreWhole(t *testing.T) {
	near, far := pair(t, "tcp")
	c := New(near).(*Conn)
	if err := c.SetDeadline(time.Now().Add(poll.Limit)); err != nil {
		t.Fatal(err)
	}
	const size = 16 << 20
	var writers sync.WaitGroup
	for _, letter := range []string{"a", "b"} {
		writers.Go(func() {
			if _, err := c.Write(bytes.Repeat([]byte(letter), size)); err != nil {
				t.Error(err)
			}
		})
	}
	go func() { writers.Wait(); near.Close() }()
	got := make([]byte, 1)
	if _, err := io.ReadFull(far, got); err != nil {
		t.Fatal(err)
	}
	if n := c.WriteNow([]byte("c")); n != 0 { // the socket holds less than one of them
		t.Errorf("%d bytes while others write", n)
	}
	rest, err := io.ReadAll(far)
	if got = append(got, rest...); err != nil || len(got) != 2*size {
		t.Fatalf("%d bytes, %v", len(got), err)
	}
	for _, half := range [][]byte{got[:size], got[size:]} {
		if bytes.Count(half, half[:1]) != size {
			t.Error("two writes are mixed")
		}
	}
}

// TestFailures: errors are those of net, word for word.
func TestFailures(t *testing.T) {
	buffer := make([]byte, 10)
	read := func(c net.Conn) error { _, err := c.Read(buffer); return err }
	write := func(c net.Conn) error {
		for {
			if _, err := c.Write(buffer); err != nil {
				return err
			}
		}
	}
	for name, test := range map[string]struct {
		do   func(t *testing.T, near, far net.Conn) error
		want error
	}{
		"end": {func(_ *testing.T, near, far net.Conn) error { far.Close(); return read(near) }, io.EOF},
		"reset": {func(t *testing.T, near, far net.Conn) error {
			if err := errors.Join(far.(*net.TCPConn).SetLinger(0), far.Close()); err != nil {
				t.Fatal(err)
			}
			return read(near)
		}, syscall.ECONNRESET},
		"read deadline": {func(t *testing.T, near, _ net.Conn) error {
			if err := near.SetReadDeadline(time.Now().Add(time.Millisecond)); err != nil {
				t.Fatal(err)
			}
			return read(near)
		}, os.ErrDeadlineExceeded},
		"write deadline": {func(t *testing.T, near, _ net.Conn) error {
			if err := near.SetWriteDeadline(time.Now().Add(time.Millisecond)); err != nil {
				t.Fatal(err)
			}
			return write(near)
		}, os.ErrDeadlineExceeded},
		"closed while it reads": {func(_ *testing.T, near, _ net.Conn) error {
			time.AfterFunc(time.Millisecond, func() { near.Close() })
			return read(near)
		}, net.ErrClosed},
		"closed": {func(_ *testing.T, near, _ net.Conn) error { near.Close(); return write(near) }, net.ErrClosed},
	} {
		t.Run(name, func(t *testing.T) {
			near, far := pair(t, "tcp")
			ours := test.do(t, New(near), far)
			if !errors.Is(ours, test.want) {
				t.Errorf("%v, want %v", ours, test.want)
			}
			plain, far := pair(t, "tcp")
			theirs := test.do(t, plain, far)
			if a, b := words(ours, near), words(theirs, plain); a != b {
				t.Errorf("%q, and net says %q", a, b)
			}
		})
	}
}

// words is an error's text without the connection's addresses.
func words(err error, c net.Conn) string {
	return strings.NewReplacer(c.LocalAddr().String(), "local", c.RemoteAddr().String(), "remote").Replace(err.Error())
}

// TestNoSocket: what is no socket is left as it is.
func TestNoSocket(t *testing.T) {
	a, b := net.Pipe()
	defer b.Close()
	if c := New(a); c != a {
		t.Errorf("%T", c)
	}
}
