package main

import "strings"

// move registers a new peer URL for a running member, and restarts the member there.
func (t *trial) move(n int, url string) {
	t.setPeerURL(n, url)
	t.update(n, n)
	t.restart(n)
}

// vouch restarts moved Holdfast members with the operator's assurance that no copy runs, and registers their URLs.
func (t *trial) vouch(via int, ns ...int) {
	t.stop(ns...)
	for _, n := range ns {
		t.set("vouch-peer-url", t.peerURL(n), n)
	}
	t.start(ns...)
	for _, n := range ns {
		t.update(n, via)
		t.set("vouch-peer-url", "", n)
	}
	t.restart(ns...)
}

var addressProcedures = []procedure{{
	name:    "move-each",
	summary: "Each member in turn gets `member update` and restarts at the new peer URL.",
	source:  etcdReconfiguration,
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		for n := 1; n <= 3; n++ {
			t.move(n, t.newURL())
		}
	},
}, {
	name:    "move-to-names",
	summary: "Each member in turn changes its peer URL from an IP address to a host name.",
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		for n := 1; n <= 3; n++ {
			t.move(n, strings.Replace(t.peerURL(n), "127.0.0.1", "localhost", 1))
		}
	},
}, {
	name:    "move-data-to-new-machine",
	summary: "A stopped member's data is archived, unpacked on a new machine, and started after `member update`.",
	source:  etcdGuide + "v2.3/admin_guide.md",
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		t.stop(3)
		t.shell("tar -C n3 -cSf - data | tar -C n4 -xf -")
		t.set("name", "n3", 4)
		t.member(4).id = t.member(3).id
		t.update(4, 1)
		t.start(4) // without --initial-cluster
		t.await(4)
		t.stop(2)
	},
}, {
	name:    "move-then-update",
	summary: "A member restarts at a new address, and registers it through its own endpoint once it serves.",
	source:  "https://github.com/siderolabs/talos/pull/6106",
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		t.setPeerURL(3, t.newURL())
		t.restart(3)
		t.update(3, 3)
	},
}, {
	name:    "move-two",
	summary: "After a full stop, two of three members start at new addresses; `member update` follows.",
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		t.stop(3, 2, 1)
		t.setPeerURL(2, t.newURL())
		t.setPeerURL(3, t.newURL())
		t.start(1, 2, 3)
		t.update(2, 1)
		t.update(3, 1)
	},
}, {
	name:    "move-two-silently",
	summary: "The same, but connections to the old addresses hang instead of being refused.",
	steps: func(t *trial) {
		t.behindProxies(2, 3)
		t.boot(1, 2, 3)
		t.stop(3, 2, 1)
		for n := 2; n <= 3; n++ {
			t.blockInbound(n)
			t.setPeerURL(n, t.newURL())
			// The proxy would reset connections if its target had no listener.
			t.set("listen-peer-urls", t.peerURL(n)+","+t.member(n).ListenPeerURL, n)
		}
		t.start(1, 2, 3)
	},
	exception: possibleCopy,
	wayOut:    func(t *trial) { t.vouch(1, 2, 3) },
}, {
	name:    "move-one-of-two-survivors",
	summary: "One member is down, and another restarts at a new address.",
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		t.kill(2)
		t.stop(3)
		t.setPeerURL(3, t.newURL())
		t.start(3)
	},
	exception: possibleCopy,
	wayOut:    func(t *trial) { t.vouch(1, 3) },
}, {
	name:    "move-all",
	summary: "All addresses change at once; one member is forced and updated, and the others are added again.",
	source:  etcdReconfiguration,
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		t.stop(3, 2, 1)
		for n := 1; n <= 3; n++ {
			t.setPeerURL(n, t.newURL())
		}
		t.configure(1, 2, 3)
		t.force(1)
		t.update(1, 1)
		t.join(1, 2, 3)
	},
}, {
	name:    "move-single",
	summary: "The only member restarts with a new name and address, without `member update`.",
	steps: func(t *trial) {
		t.boot(1)
		t.set("name", "renamed", 1)
		t.setPeerURL(1, t.newURL())
		t.configure(1)
		t.restart(1)
	},
}, {
	name:    "move-while-member-down",
	summary: "A member returns after both of its peers have moved.",
	source:  "https://github.com/etcd-io/etcd/issues/7570",
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		t.stop(3)
		t.move(1, t.newURL())
		t.move(2, t.newURL())
		t.start(3)
	},
}, {
	name:       "old-copy-moved-peers",
	summary:    "A member starts on a copy from before it lost its disk; both of its peers have moved since.",
	beyondEtcd: true,
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		t.stop(3)
		t.shell("mv n3/data n3/image")
		t.set("initial-cluster-state", "existing", 3)
		t.start(3)
		t.await(3)
		t.move(1, t.newURL())
		t.move(2, t.newURL())
		t.stop(3)
		t.revert(3)
		t.start(3)
	},
}, {
	name:    "swap-addresses",
	summary: "Two followers restart with each other's peer address, as after a new DHCP lease.",
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		t.stop(2, 3)
		second, third := t.peerURL(2), t.peerURL(3)
		t.setPeerURL(2, third)
		t.setPeerURL(3, second)
		t.start(2, 3)
	},
}, {
	name:    "second-peer-url",
	summary: "A member registers a second peer URL, then stops listening at the first.",
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		second := t.newURL()
		t.move(3, t.peerURL(3)+","+second)
		t.set("listen-peer-urls", second, 3)
		t.restart(3)
		t.stop(2)
	},
}, {
	name:    "rename",
	summary: "Each member in turn restarts with another `--name`.",
	source:  "https://github.com/kontena/pharos-cluster/pull/373",
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		for n := 1; n <= 3; n++ {
			t.set("name", "renamed-"+t.member(n).Name, n)
			t.configure(1, 2, 3)
			t.restart(n)
		}
	},
}, {
	name:    "stranger-lists-single",
	summary: "A cluster lists the address of an unrelated single member by mistake; the single member restarts.",
	steps: func(t *trial) {
		t.set("initial-cluster-token", "unrelated", 4)
		t.separate(nil, 4)
		t.boot(4)
		t.boot(1, 2, 3)
		t.stop(3)
		t.setPeerURL(3, t.peerURL(4))
		t.update(3, 1)
		t.pause(detectionTime)
		t.restart(4)
	},
}}
