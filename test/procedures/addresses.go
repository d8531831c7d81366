package procedures

import (
	"strings"

	"github.com/holdfast-db/holdfast/test/runner"
)

// move registers a new peer URL for a running member, and restarts the member there.
func move(t *runner.Trial, n int, url string) {
	t.SetPeerURL(n, url)
	t.Update(n, n)
	t.Restart(n)
}

// vouch restarts moved Holdfast members with the operator's assurance that no copy runs, and registers their URLs.
func vouch(t *runner.Trial, via int, ns ...int) {
	t.Stop(ns...)
	for _, n := range ns {
		t.Set("vouch-peer-url", t.PeerURL(n), n)
	}
	t.Start(ns...)
	for _, n := range ns {
		t.Update(n, via)
		t.Set("vouch-peer-url", "", n)
	}
	t.Restart(ns...)
}

var addressProcedures = []procedure{{
	name:    "move-each",
	summary: "Each member in turn gets `member update` and restarts at the new peer URL.",
	source:  etcdReconfiguration,
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		for n := 1; n <= 3; n++ {
			move(t, n, t.NewURL())
		}
	},
}, {
	name:    "move-to-names",
	summary: "Each member in turn changes its peer URL from an IP address to a host name.",
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		for n := 1; n <= 3; n++ {
			move(t, n, strings.Replace(t.PeerURL(n), "127.0.0.1", "localhost", 1))
		}
	},
}, {
	name:    "move-data-to-new-machine",
	summary: "A stopped member's data is archived, unpacked on a new machine, and started after `member update`.",
	source:  etcdGuide + "v2.3/admin_guide.md",
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		t.Stop(3)
		t.Shell("tar -C n3 -cSf - data | tar -C n4 -xf -")
		t.Set("name", "n3", 4)
		t.Member(4).ID = t.Member(3).ID
		t.Update(4, 1)
		t.Start(4) // without --initial-cluster
		t.Await(4)
		t.Stop(2)
	},
}, {
	name:    "move-then-update",
	summary: "A member restarts at a new address, and registers it through its own endpoint once it serves.",
	source:  "https://github.com/siderolabs/talos/pull/6106",
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		t.SetPeerURL(3, t.NewURL())
		t.Restart(3)
		t.Update(3, 3)
	},
}, {
	name:    "move-two",
	summary: "After a full stop, two of three members start at new addresses; `member update` follows.",
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		t.Stop(3, 2, 1)
		t.SetPeerURL(2, t.NewURL())
		t.SetPeerURL(3, t.NewURL())
		t.Start(1, 2, 3)
		t.Update(2, 1)
		t.Update(3, 1)
	},
}, {
	name:    "move-two-silently",
	summary: "The same, but connections to the old addresses hang instead of being refused.",
	steps: func(t *runner.Trial) {
		t.BehindProxies(2, 3)
		t.Boot(1, 2, 3)
		t.Stop(3, 2, 1)
		for n := 2; n <= 3; n++ {
			t.BlockInbound(n)
			t.SetPeerURL(n, t.NewURL())
			// The proxy would reset connections if its target had no listener.
			t.Set("listen-peer-urls", t.PeerURL(n)+","+t.Member(n).ListenPeerURL, n)
		}
		t.Start(1, 2, 3)
	},
	exception: possibleCopy,
	wayOut:    func(t *runner.Trial) { vouch(t, 1, 2, 3) },
}, {
	name:    "move-one-of-two-survivors",
	summary: "One member is down, and another restarts at a new address.",
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		t.Kill(2)
		t.Stop(3)
		t.SetPeerURL(3, t.NewURL())
		t.Start(3)
	},
	exception: possibleCopy,
	wayOut:    func(t *runner.Trial) { vouch(t, 1, 3) },
}, {
	name:    "move-all",
	summary: "All addresses change at once; one member is forced and updated, and the others are added again.",
	source:  etcdReconfiguration,
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		t.Stop(3, 2, 1)
		for n := 1; n <= 3; n++ {
			t.SetPeerURL(n, t.NewURL())
		}
		t.Configure(1, 2, 3)
		t.Force(1)
		t.Update(1, 1)
		t.Join(1, 2, 3)
	},
}, {
	name:    "move-single",
	summary: "The only member restarts with a new name and address, without `member update`.",
	steps: func(t *runner.Trial) {
		t.Boot(1)
		t.Set("name", "renamed", 1)
		t.SetPeerURL(1, t.NewURL())
		t.Configure(1)
		t.Restart(1)
	},
}, {
	name:    "move-while-member-down",
	summary: "A member returns after both of its peers have moved.",
	source:  "https://github.com/etcd-io/etcd/issues/7570",
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		t.Stop(3)
		move(t, 1, t.NewURL())
		move(t, 2, t.NewURL())
		t.Start(3)
	},
}, {
	name:       "old-copy-moved-peers",
	summary:    "A member starts on a copy from before it lost its disk; both of its peers have moved since.",
	beyondEtcd: true,
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		t.Stop(3)
		t.Shell("mv n3/data n3/image")
		t.Set("initial-cluster-state", "existing", 3)
		t.Start(3)
		t.Await(3)
		move(t, 1, t.NewURL())
		move(t, 2, t.NewURL())
		t.Stop(3)
		revert(t, 3)
		t.Start(3)
	},
}, {
	name:    "swap-addresses",
	summary: "Two followers restart with each other's peer address, as after a new DHCP lease.",
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		t.Stop(2, 3)
		second, third := t.PeerURL(2), t.PeerURL(3)
		t.SetPeerURL(2, third)
		t.SetPeerURL(3, second)
		t.Start(2, 3)
	},
}, {
	name:    "second-peer-url",
	summary: "A member registers a second peer URL, then stops listening at the first.",
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		second := t.NewURL()
		move(t, 3, t.PeerURL(3)+","+second)
		t.Set("listen-peer-urls", second, 3)
		t.Restart(3)
		t.Stop(2)
	},
}, {
	name:    "rename",
	summary: "Each member in turn restarts with another `--name`.",
	source:  "https://github.com/kontena/pharos-cluster/pull/373",
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		for n := 1; n <= 3; n++ {
			t.Set("name", "renamed-"+t.Member(n).Name, n)
			t.Configure(1, 2, 3)
			t.Restart(n)
		}
	},
}, {
	name:    "stranger-lists-single",
	summary: "A cluster lists the address of an unrelated single member by mistake; the single member restarts.",
	steps: func(t *runner.Trial) {
		t.Set("initial-cluster-token", "unrelated", 4)
		t.Separate(nil, 4)
		t.Boot(4)
		t.Boot(1, 2, 3)
		t.Stop(3)
		t.SetPeerURL(3, t.PeerURL(4))
		t.Update(3, 1)
		t.Pause(detectionTime)
		t.Restart(4)
	},
}}
