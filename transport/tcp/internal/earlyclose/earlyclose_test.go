//go:build linux

package earlyclose

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// inUse is the memory that the killed process must release, which takes some milliseconds on any machine.
const inUse = 512 << 20

func TestMain(m *testing.M) {
	if address := os.Getenv("EARLYCLOSE_DIAL"); address != "" {
		if err := dialAndHold(address); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		select {}
	}
	os.Exit(m.Run())
}

// dialAndHold is the process that is killed. It dials twice, has the second connection held, and says over the first one
// that it is ready.
func dialAndHold(address string) error {
	memory := make([]byte, inUse)
	for i := 0; i < len(memory); i += 4096 {
		memory[i] = 1
	}
	usual, err := net.Dial("tcp", address)
	if err != nil {
		return err
	}
	held, err := net.Dial("tcp", address)
	if err != nil {
		return err
	}
	h, err := Start()
	if err != nil {
		return err
	}
	if err := h.Hold(held.(*net.TCPConn)); err != nil {
		return err
	}
	if err := held.Close(); err != nil {
		return err
	}
	_, err = usual.Write([]byte{memory[0]})
	time.Sleep(time.Hour)
	usual.Close()
	return err
}

func TestAHeldConnectionEndsBeforeTheMemoryIsGivenBack(t *testing.T) {
	const tries = 10 // the thread that holds it may be the last to end, by chance
	for range tries {
		if endsFirst(t) {
			return
		}
	}
	t.Errorf("in none of %d processes that were killed the held connection ended before the other one", tries)
}

func endsFirst(t *testing.T) bool {
	listener := listen(t)
	killed := exec.Command(os.Args[0])
	killed.Env = append(os.Environ(), "EARLYCLOSE_DIAL="+listener.Addr().String())
	killed.Stderr = os.Stderr
	if err := killed.Start(); err != nil {
		t.Fatal(err)
	}
	defer killed.Wait()
	usual, held := accept(t, listener), accept(t, listener)
	if _, err := io.ReadFull(usual, make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	if err := killed.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	if n, err := held.Read(make([]byte, 1)); n != 0 || !ended(err) {
		t.Fatalf("the held connection: %d bytes, %v", n, err)
	}
	if err := usual.SetReadDeadline(time.Now().Add(time.Millisecond)); err != nil {
		t.Fatal(err)
	}
	_, err := usual.Read(make([]byte, 1))
	return errors.Is(err, os.ErrDeadlineExceeded)
}

func ended(err error) bool { return errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) }

func TestHeldConnectionsStandUntilEitherSideClosesThem(t *testing.T) {
	h, err := Start()
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	listener := listen(t)
	far := make([]net.Conn, 3)
	for i := range far {
		near, err := net.Dial("tcp", listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		far[i] = accept(t, listener)
		if err := h.Hold(near.(*net.TCPConn)); err != nil {
			t.Fatal(err)
		}
		if err := near.Close(); err != nil {
			t.Fatal(err)
		}
	}
	// Half closed: whether the holder closes its own half can be seen.
	if err := far[0].(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	mustEnd(t, far[0])
	if err := far[1].SetReadDeadline(time.Now().Add(10 * time.Millisecond)); err != nil {
		t.Fatal(err)
	}
	if _, err := far[1].Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("a connection that nobody closed: %v", err)
	}
	h.Close()
	mustEnd(t, far[1])
	mustEnd(t, far[2])
	if err := h.Hold(far[1].(*net.TCPConn)); !errors.Is(err, net.ErrClosed) {
		t.Errorf("after Close: %v", err)
	}
}

// What others see of the process is the table of its first thread.
func TestTheProcessKeepsItsFiles(t *testing.T) {
	listener := listen(t)
	defer listener.Close()
	for range 20 {
		h, err := Start()
		if err != nil {
			t.Fatal(err)
		}
		files, err := os.ReadDir(filepath.Join("/proc", strconv.Itoa(os.Getpid()), "fd"))
		if err != nil {
			t.Fatal(err)
		}
		if len(files) < 6 { // the standard files, the scheduler's two, the listener
			t.Fatalf("%d files are left to the process: %v", len(files), files)
		}
		h.Close()
	}
}

func listen(t *testing.T) net.Listener {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	return listener
}

func accept(t *testing.T, listener net.Listener) net.Conn {
	conn, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

func mustEnd(t *testing.T, conn net.Conn) {
	t.Helper()
	if err := conn.SetReadDeadline(time.Now().Add(poll.Limit)); err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Read(make([]byte, 1)); !ended(err) {
		t.Errorf("the connection doesn't end: %v", err)
	}
}
