package procedures

import (
	"time"

	"github.com/holdfast-db/holdfast/test/runner"
)

// detectionTime is long enough for either server to notice a silent connection and to hold an election.
const detectionTime = 6 * time.Second

// startUnpublished starts a member behind a proxy that refuses connections until the member serves.
func startUnpublished(t *runner.Trial, n int) {
	t.Start(n)
	t.Network.Down(n)
	t.Await(n)
	t.Must("publish the address", t.Network.Up(n))
}

var networkProcedures = []procedure{{
	name:       "leader-inbound-blocked",
	summary:    "Connections to the leader's peer port begin to hang; the leader's own connections work.",
	beyondEtcd: true,
	steps: func(t *runner.Trial) {
		t.BehindProxies(1, 2, 3)
		t.Boot(1, 2, 3)
		t.BlockInbound(1)
		t.Pause(detectionTime)
	},
}, {
	name:       "follower-inbound-blocked",
	summary:    "Connections to a follower's peer port begin to hang; then the other follower stops.",
	beyondEtcd: true,
	steps: func(t *runner.Trial) {
		t.BehindProxies(1, 2, 3)
		t.Boot(1, 2, 3)
		t.BlockInbound(3)
		t.Pause(detectionTime)
		t.Stop(2)
	},
}, {
	name:    "restart-behind-firewall",
	summary: "A follower restarts while connections to its peer port hang.",
	steps: func(t *runner.Trial) {
		t.BehindProxies(1, 2, 3)
		t.Boot(1, 2, 3)
		t.Stop(3)
		t.BlockInbound(3)
		t.Start(3)
	},
}, {
	name:    "restart-on-wrong-port",
	summary: "A follower restarts with no listener at its advertised URL; then the other follower stops.",
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		t.Set("listen-peer-urls", t.NewURL(), 3)
		t.Restart(3)
		t.Stop(2)
	},
}, {
	name:    "restart-beside-firewall",
	summary: "Nobody can dial one member; all members restart in turn, and then together.",
	steps: func(t *runner.Trial) {
		t.BehindProxies(1, 2, 3)
		t.Boot(1, 2, 3)
		t.BlockInbound(3)
		t.Restart(3, 2, 1)
		t.Kill(1, 2, 3)
		t.Start(1, 2, 3)
	},
}, {
	name:    "boot-behind-firewall",
	summary: "A new cluster starts while connections to one peer port hang.",
	steps: func(t *runner.Trial) {
		t.BehindProxies(1, 2, 3)
		t.BlockInbound(3)
		t.Configure(1, 2, 3)
		t.Start(1, 2, 3)
	},
}, {
	name:    "join-behind-firewall",
	summary: "A member is added while connections to its peer port hang.",
	steps: func(t *runner.Trial) {
		t.BehindProxies(4)
		t.Boot(1, 2, 3)
		t.BlockInbound(4)
		t.Join(1, 4)
	},
}, {
	name:    "address-follows-readiness",
	summary: "A rolling restart in which each address works only once its member serves, like the DNS name of a pod.",
	source:  "https://github.com/pingcap/tidb-operator/issues/1041",
	steps: func(t *runner.Trial) {
		t.BehindProxies(1, 2, 3)
		t.Boot(1, 2, 3)
		for _, n := range []int{3, 2, 1} {
			t.Stop(n)
			startUnpublished(t, n)
		}
	},
}, {
	name:    "grow-by-readiness",
	summary: "A single member grows to three, with such addresses.",
	steps: func(t *runner.Trial) {
		t.BehindProxies(1, 2, 3)
		t.Boot(1)
		for n := 2; n <= 3; n++ {
			t.Add(n, 1, false)
			startUnpublished(t, n)
		}
	},
}, {
	name:    "readiness-with-member-down",
	summary: "Of five members with such addresses, one is down and another restarts.",
	steps: func(t *runner.Trial) {
		t.BehindProxies(1, 2, 3, 4, 5)
		t.Boot(1, 2, 3, 4, 5)
		t.Kill(5)
		t.Stop(4)
		startUnpublished(t, 4)
	},
	exception: possibleCopy,
	wayOut: func(t *runner.Trial) {
		t.Stop(4)
		t.Set("vouch-peer-url", t.PeerURL(4), 4)
		startUnpublished(t, 4)
	},
}, {
	name:       "partition-chained",
	summary:    "The leader and one follower lose their link.",
	beyondEtcd: true,
	steps: func(t *runner.Trial) {
		t.BehindProxies(1, 2, 3)
		t.Boot(1, 2, 3)
		t.Cut(1, 3)
		t.Pause(detectionTime)
	},
}, {
	name:       "partition-star",
	summary:    "Of five members, only one follower keeps its links.",
	beyondEtcd: true,
	steps: func(t *runner.Trial) {
		t.BehindProxies(1, 2, 3, 4, 5)
		t.Boot(1, 2, 3, 4, 5)
		t.Cut(1, 3, 4, 5)
		t.Cut(3, 4, 5)
		t.Cut(4, 5)
		t.Pause(detectionTime)
	},
}, {
	name:       "partition-constrained",
	summary:    "Of five members, the leader dies, and only a member with an outdated log reaches the others.",
	beyondEtcd: true,
	steps: func(t *runner.Trial) {
		t.BehindProxies(1, 2, 3, 4, 5)
		t.Boot(1, 2, 3, 4, 5)
		t.Stop(2)
		t.Write(1, runner.Kept)
		t.Await(3, 4, 5)
		t.Cut(3, 4, 5)
		t.Cut(4, 5)
		t.Kill(1)
		t.Start(2)
	},
}, {
	name:    "partition-healed",
	summary: "The leader is isolated while the others write; then the network heals.",
	steps: func(t *runner.Trial) {
		t.BehindProxies(1, 2, 3)
		t.Boot(1, 2, 3)
		t.Cut(1, 2, 3)
		t.Write(2, runner.Kept)
		t.Heal(1, 2, 3)
	},
}, {
	name:    "http-proxy",
	summary: "An HTTP reverse proxy is put in front of each peer port.",
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		t.Stop(3, 2, 1)
		for n := 1; n <= 3; n++ {
			t.BehindHTTPProxy(n)
		}
		t.Start(1, 2, 3)
	},
	exception: peerProtocol,
	wayOut: func(t *runner.Trial) {
		t.Stop(1, 2, 3)
		t.CloseHTTPProxies()
		for n := 1; n <= 3; n++ {
			t.SetPeerURL(n, t.PeerURL(n))
		}
		t.Start(1, 2, 3)
	},
}}
