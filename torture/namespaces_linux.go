package torture

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"runtime"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// namespaces are the network in which each member's process has a network namespace, and so an address, of its own. A
// router in this process carries packets between the members, and between them and this process.
//
//	198.18.7.1 this process    198.18.7.2 n1    198.18.7.3 n2    198.18.7.4 n3
//	       └───────────────┴── router ──┴────────────────┘
//
// The namespaces have no names: only file descriptors of this process, and the members, hold them. So the kernel removes
// them with all devices when this process ends, even by SIGKILL, and nothing is left to disturb the next run.
type namespaces struct {
	*router
	subnet  netip.Prefix
	own     *os.File   // the namespace of this process
	members []*os.File // those of members
}

// newNamespaces makes a namespace for each member, in a subnet that is free on this machine.
func newNamespaces(members int) (_ *namespaces, err error) {
	if members > subnetMembers {
		return nil, fmt.Errorf("torture: --network namespaces supports at most %d members, got %d", subnetMembers, members)
	}
	n := &namespaces{}
	var devices []io.ReadWriteCloser
	defer func() {
		if err != nil {
			for _, d := range devices {
				d.Close()
			}
			n.closeNamespaces()
			err = fmt.Errorf("torture: cannot set up network namespaces: %w", withAdvice(err))
		}
	}()
	if n.own, err = os.Open("/proc/thread-self/ns/net"); err != nil {
		return nil, err
	}
	d, err := n.newOwnDevice()
	if err != nil {
		return nil, err
	}
	devices = append(devices, d)
	for i := range members {
		if d, err = n.newNamespace(n.address(i)); err != nil {
			return nil, err
		}
		devices = append(devices, d)
	}
	first := n.subnet.Addr().Next().As4()[3]
	n.router = newRouter(first, devices, memberOf)
	return n, nil
}

// memberOf returns the member that a device belongs to. The first device is this process's own.
func memberOf(device int) int {
	if device == 0 {
		return thisProcess
	}
	return device - 1
}

// withAdvice adds a remedy to an error.
func withAdvice(err error) error {
	switch {
	case errors.Is(err, os.ErrPermission):
		return fmt.Errorf("%w: this requires root privileges (CAP_SYS_ADMIN and CAP_NET_ADMIN); use sudo, or --network proxy", err)
	case errors.Is(err, os.ErrNotExist):
		return fmt.Errorf("%w: the kernel must have network namespaces and TUN devices (modprobe tun); or use --network proxy", err)
	}
	return err
}

// newOwnDevice makes this process's own device, in a subnet that is free on this machine.
func (n *namespaces) newOwnDevice() (io.ReadWriteCloser, error) {
	var err error
	for range subnetTries {
		if n.subnet, err = freeSubnet(); err != nil {
			return nil, err
		}
		d, err := newDevice("holdfast%d", netip.PrefixFrom(n.subnet.Addr().Next(), n.subnet.Bits()))
		if err != nil {
			return nil, err
		}
		// Another run may have taken the subnet at the same moment; then both see two addresses in it, and both try again.
		if others, err := addressesIn(n.subnet); err == nil && others == 1 {
			return d, nil
		}
		d.Close()
	}
	return nil, fmt.Errorf("no subnet of %v is free", testNets)
}

// newNamespace makes the next member's namespace, with a loopback device and one to the router.
func (n *namespaces) newNamespace(address netip.Addr) (d io.ReadWriteCloser, err error) {
	err = n.onOwnThread(func() error {
		if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
			return os.NewSyscallError("unshare", err)
		}
		room, err := os.Open("/proc/thread-self/ns/net")
		if err != nil {
			return err
		}
		n.members = append(n.members, room)
		if err := turnOn("lo"); err != nil {
			return err
		}
		d, err = newDevice("eth0", netip.PrefixFrom(address, n.subnet.Bits()))
		return err
	})
	return d, err
}

// onOwnThread runs f on a thread of its own, which may change its namespace, and then sets the thread's namespace back. If
// that fails, the thread is not used again; its child processes die with it.
func (n *namespaces) onOwnThread(f func() error) error {
	runtime.LockOSThread()
	err := f()
	if back := unix.Setns(int(n.own.Fd()), unix.CLONE_NEWNET); back != nil {
		return errors.Join(err, os.NewSyscallError("setns", back))
	}
	runtime.UnlockOSThread()
	return err
}

// address returns a member's address. The subnet's first one is this process's.
func (n *namespaces) address(member int) netip.Addr {
	a := n.subnet.Addr().Next()
	for range member + 1 {
		a = a.Next()
	}
	return a
}

// in runs f in a member's namespace.
func (n *namespaces) in(member int, f func() error) error {
	return n.onOwnThread(func() error {
		if err := unix.Setns(int(n.members[member].Fd()), unix.CLONE_NEWNET); err != nil {
			return os.NewSyscallError("setns", err)
		}
		return f()
	})
}

func (n *namespaces) configure(o *proc.Options) {
	o.Host = func(member int) string { return n.address(member).String() }
	o.Spawn = n.in
}

// reachTimeout bounds the first attempt to connect to a member's namespace; nothing but this process can delay it.
const reachTimeout = 5 * time.Second

// reachable checks that this process can reach each namespace. Nothing listens there yet, so a refusal proves it.
func (n *namespaces) reachable() error {
	for i := range n.members {
		address := netip.AddrPortFrom(n.address(i), 1).String()
		c, err := net.DialTimeout("tcp", address, reachTimeout)
		if err == nil {
			c.Close()
		} else if !errors.Is(err, syscall.ECONNREFUSED) {
			return fmt.Errorf("torture: cannot reach a member's network namespace; check the firewall, or use --network proxy: %w", err)
		}
	}
	return nil
}

// Down and Up do nothing: the kernel refuses connections to a process that has exited.
func (n *namespaces) Down(int) {}

func (n *namespaces) Up(int) error { return nil }

func (n *namespaces) Close() {
	n.router.Close()
	n.closeNamespaces()
}

func (n *namespaces) closeNamespaces() {
	for _, room := range n.members {
		room.Close()
	}
	if n.own != nil {
		n.own.Close()
	}
}
