package torture

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-db/holdfast/internal/test/echo"
	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// silence is how long a test waits for bytes that must not arrive.
const silence = 300 * time.Millisecond

// patience is how long a test waits for bytes that must arrive. After a cut, that includes TCP's retransmission backoff.
const patience = 30 * time.Second

// testNamespaces makes namespaces for three members, and skips the test on a machine that doesn't support any.
func testNamespaces(t *testing.T) *namespaces {
	t.Helper()
	n, err := newNamespaces(3)
	if errors.Is(err, os.ErrPermission) || errors.Is(err, os.ErrNotExist) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(n.Close)
	return n
}

// serve starts an echo server in a member's namespace, and returns its address.
func (n *namespaces) serve(t *testing.T, member int) string {
	t.Helper()
	var l net.Listener
	err := n.in(member, func() (err error) {
		l, err = net.Listen("tcp", netip.AddrPortFrom(n.address(member), 0).String())
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	echo.Serve(t, l)
	return l.Addr().String()
}

// dial connects from a member's namespace.
func (n *namespaces) dial(member int, address string, timeout time.Duration) (c net.Conn, err error) {
	err = n.in(member, func() (err error) {
		c, err = net.DialTimeout("tcp", address, timeout)
		return err
	})
	return c, err
}

func (n *namespaces) call(t *testing.T, member int, address string) *echo.Client {
	t.Helper()
	c, err := n.dial(member, address, 5*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	if got := c.LocalAddr().(*net.TCPAddr).AddrPort().Addr(); got != n.address(member) {
		t.Fatalf("member %d calls from %v, want %v", member, got, n.address(member))
	}
	return echo.NewClient(t, c)
}

// TestCutInNamespacesIsSilent: open connections and new ones over a cut link wait without an error, other links work,
// and the waiting bytes arrive when the cut is mended.
func TestCutInNamespacesIsSilent(t *testing.T) {
	there, back := direction{From: 0, To: 1}, direction{From: 1, To: 0}
	for name, cut := range map[string][]direction{"there": {there}, "back": {back}, "both": {there, back}} {
		t.Run(name, func(t *testing.T) {
			n := testNamespaces(t)
			second, third := n.serve(t, 1), n.serve(t, 2)
			c := n.call(t, 0, second)
			c.Want("before")
			n.SetCut(true, false, cut...)
			c.Send("held")
			if got, err := c.Receive(silence); got != "" || err != nil {
				t.Fatalf("received %q, %v through a cut", got, err)
			}
			_, err := n.dial(0, second, silence)
			if netErr := net.Error(nil); !errors.As(err, &netErr) || !netErr.Timeout() {
				t.Fatalf("a dial over a cut link: %v, want a timeout", err)
			}
			echo.Dial(t, second).Want("a client is not cut off")
			n.call(t, 0, third).Want("nor are other members")
			n.call(t, 2, second).Want("nor they from this one")
			n.SetCut(false, false, cut...)
			if got, err := c.Receive(patience); got != "held" {
				t.Fatalf("received %q, %v after the cut", got, err)
			}
			n.call(t, 0, second).Want("after")
		})
	}
}

// TestOneWayCutInNamespaces: datagrams, which need no answer, pass in one direction only.
func TestOneWayCutInNamespaces(t *testing.T) {
	n := testNamespaces(t)
	sockets := make([]net.PacketConn, 2)
	for i := range sockets {
		err := n.in(i, func() (err error) {
			sockets[i], err = net.ListenPacket("udp", netip.AddrPortFrom(n.address(i), 4000).String())
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { sockets[i].Close() })
	}
	passes := func(from, to int, expected bool) bool {
		if _, err := sockets[from].WriteTo([]byte("x"), sockets[to].LocalAddr()); err != nil {
			t.Fatal(err)
		}
		wait := silence
		if expected {
			wait = patience
		}
		_ = sockets[to].SetReadDeadline(time.Now().Add(wait))
		_, _, err := sockets[to].ReadFrom(make([]byte, 9))
		return err == nil
	}
	for _, c := range []struct {
		cut         []direction
		there, back bool
	}{
		{nil, true, true},
		{[]direction{{From: 0, To: 1}}, false, true},
		{[]direction{{From: 1, To: 0}}, true, false},
		{[]direction{{From: 0, To: 1}, {From: 1, To: 0}}, false, false},
	} {
		n.Heal()
		n.SetCut(true, false, c.cut...)
		if there, back := passes(0, 1, c.there), passes(1, 0, c.back); there != c.there || back != c.back {
			t.Errorf("with %v cut, what is sent arrives there: %v, back: %v", c.cut, there, back)
		}
	}
}

func TestSeveredLinkInNamespacesResets(t *testing.T) {
	n := testNamespaces(t)
	address := n.serve(t, 1)
	c := n.call(t, 0, address)
	c.Want("before")
	n.SetCut(true, true, direction{From: 1, To: 0})
	c.Send("broken")
	if _, err := c.Receive(5 * time.Second); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("read: %v, want that the connection was reset", err)
	}
	if _, err := n.dial(0, address, 5*time.Second); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("dial: %v, want that it is refused", err)
	}
	echo.Dial(t, address).Want("a client is not cut off")
	n.Heal()
	n.call(t, 0, address).Want("after")
}

// TestHangUpInNamespacesResetsOnce: open connections are reset, later ones are not.
func TestHangUpInNamespacesResetsOnce(t *testing.T) {
	n := testNamespaces(t)
	address := n.serve(t, 1)
	mine, other := n.call(t, 0, address), n.call(t, 2, address)
	mine.Want("before")
	other.Want("before")
	n.HangUp(0)
	mine.Send("broken")
	if _, err := mine.Receive(5 * time.Second); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("read: %v, want that the connection was reset", err)
	}
	other.Want("not its own")
	again := n.call(t, 0, address)
	again.Want("after")
	again.Want("and on")
}

func TestDelayInNamespaces(t *testing.T) {
	n := testNamespaces(t)
	c := n.call(t, 0, n.serve(t, 1))
	c.Want("before")
	n.SetDelay(60*time.Millisecond, direction{From: 0, To: 1}, direction{From: 1, To: 0})
	begin := time.Now()
	c.Want("late")
	if took := time.Since(begin); took < 120*time.Millisecond {
		t.Errorf("there and back in %v", took)
	}
	n.Heal()
	poll.Until(t, "a round trip without the delay", func() bool {
		begin = time.Now()
		c.Want("soon")
		return time.Since(begin) < 120*time.Millisecond
	})
}

// TestLargePacketsArriveWhole: large packets pass unchanged, in both directions at once.
func TestLargePacketsArriveWhole(t *testing.T) {
	n := testNamespaces(t)
	c := n.call(t, 0, n.serve(t, 1))
	line := strings.Repeat("a long line,", 200_000)
	go c.Send(line)
	if got, err := c.Receive(20 * time.Second); got != line {
		t.Errorf("received %d bytes, %v, want %d", len(got), err, len(line))
	}
}

// TestNamespacesWithoutRightsExplain: without the rights the error says how to get them, or what to use instead.
func TestNamespacesWithoutRightsExplain(t *testing.T) {
	runtime.LockOSThread() // for good: the thread, which has given up its rights, ends with the test
	header, none := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, [2]unix.CapUserData{}
	if err := unix.Capset(&header, &none[0]); err != nil {
		t.Fatal(err)
	}
	n, err := newNamespaces(1)
	if err == nil {
		n.Close()
		t.Fatal("a thread without rights made a network")
	}
	if errors.Is(err, os.ErrNotExist) {
		t.Skip(err)
	}
	if !errors.Is(err, os.ErrPermission) || !strings.Contains(err.Error(), "sudo") || !strings.Contains(err.Error(), "--network proxy") {
		t.Error(err)
	}
}

// device returns the name of this process's device with an address.
func device(t *testing.T, a netip.Addr) string {
	t.Helper()
	all, err := net.Interfaces()
	if err != nil {
		t.Fatal(err)
	}
	for _, one := range all {
		addresses, _ := one.Addrs() // of a device that has just gone: none
		for _, its := range addresses {
			if strings.HasPrefix(its.String(), a.String()+"/") {
				return one.Name
			}
		}
	}
	return ""
}

// namespaceInUse reports whether any thread of the machine is in a namespace, by its name in /proc/PID/ns/net.
func namespaceInUse(t *testing.T, namespace string) bool {
	t.Helper()
	links, err := filepath.Glob("/proc/[0-9]*/task/[0-9]*/ns/net")
	if err != nil {
		t.Fatal(err)
	}
	for _, l := range links {
		if its, err := os.Readlink(l); err == nil && its == namespace {
			return true
		}
	}
	return false
}

// TestClosedNamespacesLeaveNothing: neither a device nor a namespace is left after close.
func TestClosedNamespacesLeaveNothing(t *testing.T) {
	n, err := newNamespaces(2)
	if errors.Is(err, os.ErrPermission) || errors.Is(err, os.ErrNotExist) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
	own, namespace := n.subnet.Addr().Next(), ""
	err = n.in(0, func() (err error) { namespace, err = os.Readlink("/proc/thread-self/ns/net"); return err })
	if err != nil {
		t.Fatal(err)
	}
	if device(t, own) == "" {
		t.Fatal("no device while it is open")
	}
	n.Close()
	if name := device(t, own); name != "" || namespaceInUse(t, namespace) {
		t.Errorf("left: device %q, a namespace in use: %v", name, namespaceInUse(t, namespace))
	}
}

// TestTooManyMembersForSubnet: a subnet has few addresses; one member too many is an error.
func TestTooManyMembersForSubnet(t *testing.T) {
	if _, err := newNamespaces(subnetMembers + 1); err == nil || errors.Is(err, os.ErrPermission) {
		t.Error(err)
	}
}

// TestSecureClusterInNamespaces: a secure cluster survives silent cuts, kills and new certificates. Each certificate
// must name its member's own address.
func TestSecureClusterInNamespaces(t *testing.T) {
	testNamespaces(t) // skips a machine without them
	c := secureConfig(t)
	c.Network, c.Faults, c.Length = Namespaces, []Fault{Cut, Delay, Kill, Renew}, 8*time.Second
	passes(t, c, func(sum Round) bool {
		f := sum.Faults
		return f[cutOff]+f[cutOneWay]+f[cutPair] > 0 && sum.Elections > 0 && sum.Tally.OK >= 500
	})
}

// killedVariable makes the test binary act as the run that is killed.
const killedVariable = "HOLDFAST_TEST_NAMESPACES"

// TestKilledRunLeavesNothing: the run is killed while a process runs in one of its namespaces.
func TestKilledRunLeavesNothing(t *testing.T) {
	if os.Getenv(killedVariable) != "" {
		waitToBeKilled(t)
	}
	testNamespaces(t) // skips a machine without them
	run := exec.Command(os.Args[0], "-test.run=^TestKilledRunLeavesNothing$")
	run.Env = append(os.Environ(), killedVariable+"=yes")
	out, err := run.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := run.Start(); err != nil {
		t.Fatal(err)
	}
	var address, namespace string
	if _, err := fmt.Fscan(out, &address, &namespace); err != nil {
		t.Fatal(err)
	}
	own := netip.MustParseAddr(address)
	if device(t, own) == "" || !namespaceInUse(t, namespace) {
		t.Fatal("the run has no device, or no process in its namespace")
	}
	_ = run.Process.Kill()
	_ = run.Wait()
	poll.Until(t, "the device to disappear", func() bool { return device(t, own) == "" })
	poll.Until(t, "the namespace to be unused", func() bool { return !namespaceInUse(t, namespace) })
}

// waitToBeKilled prints the address and the namespace that it has made, and waits.
func waitToBeKilled(t *testing.T) {
	n, err := newNamespaces(1)
	if err != nil {
		t.Fatal(err)
	}
	child := exec.Command("sleep", "60")
	child.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := n.in(0, child.Start); err != nil {
		t.Fatal(err)
	}
	namespace, err := os.Readlink(fmt.Sprintf("/proc/%d/ns/net", child.Process.Pid))
	if err != nil {
		t.Fatal(err)
	}
	fmt.Println(n.subnet.Addr().Next(), namespace)
	_ = child.Wait()
	os.Exit(1)
}
