package sick

import (
	"os/exec"
	"slices"
	"strings"
)

// way describes the library and the route by which a group of clients connects.
type way struct {
	name  string
	jetcd bool // otherwise the clients use client/v3
	// open starts any proxy, and returns the clients' endpoints.
	open func(*trial) []string
}

// The spare machines that run the server's own proxies.
const (
	gatewayMachine = 4
	proxyMachine   = 5
)

var ways = []way{
	{name: "client/v3", open: (*trial).endpoints},
	{name: "jetcd", jetcd: true, open: (*trial).endpoints},
	{name: "gateway", open: func(t *trial) []string { return t.startProxy(gatewayMachine, "gateway", "start") }},
	{name: "grpc-proxy", open: func(t *trial) []string {
		return t.startProxy(proxyMachine, "grpc-proxy", "start", "--data-dir=data", "--advertise-client-url="+address(t.ClientURL(proxyMachine)))
	}},
	{name: "balancer", open: (*trial).startBalancer},
}

func (t *trial) endpoints() []string {
	return []string{t.ClientURL(leader), t.ClientURL(healthy), t.ClientURL(sick)}
}

func address(url string) string { return strings.TrimPrefix(url, "http://") }

func (t *trial) startProxy(machine int, command ...string) []string {
	flags := []string{"--endpoints=" + strings.Join(t.endpoints(), ","), "--listen-addr=" + address(t.ClientURL(machine))}
	t.Must("start "+command[0], t.Member(machine).StartCommand(func(cmd *exec.Cmd) { cmd.Args = slices.Concat(cmd.Args[:1], command, flags) }))
	t.Retry("read", machine, read)
	return []string{t.ClientURL(machine)}
}
