package main

import "time"

// detectionTime is long enough for either server to notice a silent connection and to hold an election.
const detectionTime = 6 * time.Second

// startUnpublished starts a member behind a proxy that refuses connections until the member serves.
func (t *trial) startUnpublished(n int) {
	t.start(n)
	t.network.Down(n)
	t.await(n)
	t.must("publish the address", t.network.Up(n))
}

var networkProcedures = []procedure{{
	name:       "leader-inbound-blocked",
	summary:    "Connections to the leader's peer port begin to hang; the leader's own connections work.",
	beyondEtcd: true,
	steps: func(t *trial) {
		t.behindProxies(1, 2, 3)
		t.boot(1, 2, 3)
		t.blockInbound(1)
		t.pause(detectionTime)
	},
}, {
	name:       "follower-inbound-blocked",
	summary:    "Connections to a follower's peer port begin to hang; then the other follower stops.",
	beyondEtcd: true,
	steps: func(t *trial) {
		t.behindProxies(1, 2, 3)
		t.boot(1, 2, 3)
		t.blockInbound(3)
		t.pause(detectionTime)
		t.stop(2)
	},
}, {
	name:    "restart-behind-firewall",
	summary: "A follower restarts while connections to its peer port hang.",
	steps: func(t *trial) {
		t.behindProxies(1, 2, 3)
		t.boot(1, 2, 3)
		t.stop(3)
		t.blockInbound(3)
		t.start(3)
	},
}, {
	name:    "restart-on-wrong-port",
	summary: "A follower restarts with no listener at its advertised URL; then the other follower stops.",
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		t.set("listen-peer-urls", t.newURL(), 3)
		t.restart(3)
		t.stop(2)
	},
}, {
	name:    "restart-beside-firewall",
	summary: "Nobody can dial one member; all members restart in turn, and then together.",
	steps: func(t *trial) {
		t.behindProxies(1, 2, 3)
		t.boot(1, 2, 3)
		t.blockInbound(3)
		t.restart(3, 2, 1)
		t.kill(1, 2, 3)
		t.start(1, 2, 3)
	},
}, {
	name:    "boot-behind-firewall",
	summary: "A new cluster starts while connections to one peer port hang.",
	steps: func(t *trial) {
		t.behindProxies(1, 2, 3)
		t.blockInbound(3)
		t.configure(1, 2, 3)
		t.start(1, 2, 3)
	},
}, {
	name:    "join-behind-firewall",
	summary: "A member is added while connections to its peer port hang.",
	steps: func(t *trial) {
		t.behindProxies(4)
		t.boot(1, 2, 3)
		t.blockInbound(4)
		t.join(1, 4)
	},
}, {
	name:    "address-follows-readiness",
	summary: "A rolling restart in which each address works only once its member serves, like the DNS name of a pod.",
	source:  "https://github.com/pingcap/tidb-operator/issues/1041",
	steps: func(t *trial) {
		t.behindProxies(1, 2, 3)
		t.boot(1, 2, 3)
		for _, n := range []int{3, 2, 1} {
			t.stop(n)
			t.startUnpublished(n)
		}
	},
}, {
	name:    "grow-by-readiness",
	summary: "A single member grows to three, with such addresses.",
	steps: func(t *trial) {
		t.behindProxies(1, 2, 3)
		t.boot(1)
		for n := 2; n <= 3; n++ {
			t.add(n, 1, false)
			t.startUnpublished(n)
		}
	},
}, {
	name:    "readiness-with-member-down",
	summary: "Of five members with such addresses, one is down and another restarts.",
	steps: func(t *trial) {
		t.behindProxies(1, 2, 3, 4, 5)
		t.boot(1, 2, 3, 4, 5)
		t.kill(5)
		t.stop(4)
		t.startUnpublished(4)
	},
	exception: possibleCopy,
	wayOut: func(t *trial) {
		t.stop(4)
		t.set("vouch-peer-url", t.peerURL(4), 4)
		t.startUnpublished(4)
	},
}, {
	name:       "partition-chained",
	summary:    "The leader and one follower lose their link.",
	beyondEtcd: true,
	steps: func(t *trial) {
		t.behindProxies(1, 2, 3)
		t.boot(1, 2, 3)
		t.cut(1, 3)
		t.pause(detectionTime)
	},
}, {
	name:       "partition-star",
	summary:    "Of five members, only one follower keeps its links.",
	beyondEtcd: true,
	steps: func(t *trial) {
		t.behindProxies(1, 2, 3, 4, 5)
		t.boot(1, 2, 3, 4, 5)
		t.cut(1, 3, 4, 5)
		t.cut(3, 4, 5)
		t.cut(4, 5)
		t.pause(detectionTime)
	},
}, {
	name:       "partition-constrained",
	summary:    "Of five members, the leader dies, and only a member with an outdated log reaches the others.",
	beyondEtcd: true,
	steps: func(t *trial) {
		t.behindProxies(1, 2, 3, 4, 5)
		t.boot(1, 2, 3, 4, 5)
		t.stop(2)
		t.write(1, kept)
		t.await(3, 4, 5)
		t.cut(3, 4, 5)
		t.cut(4, 5)
		t.kill(1)
		t.start(2)
	},
}, {
	name:    "partition-healed",
	summary: "The leader is isolated while the others write; then the network heals.",
	steps: func(t *trial) {
		t.behindProxies(1, 2, 3)
		t.boot(1, 2, 3)
		t.cut(1, 2, 3)
		t.write(2, kept)
		t.heal(1, 2, 3)
	},
}, {
	name:    "http-proxy",
	summary: "An HTTP reverse proxy is put in front of each peer port.",
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		t.stop(3, 2, 1)
		for n := 1; n <= 3; n++ {
			t.behindHTTPProxy(n)
		}
		t.start(1, 2, 3)
	},
	exception: peerProtocol,
	wayOut: func(t *trial) {
		t.stop(1, 2, 3)
		t.closeHTTPProxies()
		for n := 1; n <= 3; n++ {
			t.setPeerURL(n, t.peerURL(n))
		}
		t.start(1, 2, 3)
	},
}}
