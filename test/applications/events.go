package applications

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// event happens to a cluster of three members, which n1 leads, while the applications run.
type event struct {
	name    string
	summary string
	boot    func(*trial) // before the applications start
	steps   func(*trial)
}

const (
	outage    = 10 * time.Second
	crowdSize = 600
	crowdKey  = "config/crowd"
)

var events = []event{{
	name:    "rolling-restart",
	summary: "Each member in turn stops gracefully and starts.",
	boot:    (*trial).boot,
	steps:   func(t *trial) { t.roll(func(int) {}) },
}, {
	name:    "kill",
	summary: "The leader is killed, and starts once the others serve.",
	boot:    (*trial).boot,
	steps: func(t *trial) {
		t.Kill(1)
		t.Await(2, 3)
		t.Start(1)
	},
}, {
	name:    "pause-follower",
	summary: "A follower is suspended for 10 s. Puts that are sent in the last second get no retry.",
	boot:    (*trial).boot,
	steps: func(t *trial) {
		t.Must("suspend", t.Member(3).Pause())
		t.Pause(outage - time.Second)
		t.tell("put")
		t.Pause(time.Second)
		t.Must("resume", t.Member(3).Resume())
	},
}, {
	name:    "pause-leader",
	summary: "The leader is suspended for 10 s.",
	boot:    (*trial).boot,
	steps: func(t *trial) {
		t.Must("suspend", t.Member(1).Pause())
		t.Pause(outage)
		t.Must("resume", t.Member(1).Resume())
	},
}, {
	name:    "partition",
	summary: "The leader is cut off from its peers for 10 s, but not from its clients.",
	boot: func(t *trial) {
		t.BehindProxies(1, 2, 3)
		t.boot()
	},
	steps: func(t *trial) {
		t.Cut(1, 2, 3)
		t.Pause(outage)
		t.Heal(1, 2, 3)
	},
}, {
	name:    "token-expiry",
	summary: "Simple tokens expire after 5 s without use.",
	boot: func(t *trial) {
		t.Set("auth-token-ttl", "5", 1, 2, 3)
		t.bootWithPasswords(cheapestHash)
	},
	steps: func(t *trial) { t.Pause(outage) },
}, {
	name:    "jwt-expiry",
	summary: "JWTs expire 15 s after the login.",
	boot: func(t *trial) {
		t.Shell("echo a-key-that-signs-the-tokens-of-one-trial >jwt.key")
		t.Set("auth-token", "jwt,priv-key=../jwt.key,sign-method=HS256,ttl=15s", 1, 2, 3)
		t.bootWithPasswords(cheapestHash)
	},
	steps: func(t *trial) { t.Pause(15 * time.Second) },
}, {
	name:    "enable-auth",
	summary: "Authentication is enabled for clients with a password. Only Go's client can connect with a password beforehand.",
	boot: func(t *trial) {
		t.libraries, t.password = t.libraries[:1], password
		t.Set("bcrypt-cost", cheapestHash, 1, 2, 3)
		t.boot()
		t.addUsers()
	},
	steps: (*trial).enableAuth,
}, {
	name:    "enable-auth-tls",
	summary: "Authentication is enabled for clients whose certificates name a user.",
	boot: func(t *trial) {
		t.Set("bcrypt-cost", cheapestHash, 1, 2, 3)
		t.bootWithCertificates()
		t.addUsers()
	},
	steps: (*trial).enableAuth,
}, {
	name:    "set-password",
	summary: "The applications' password is set again to the same value, as by configuration management.",
	boot:    func(t *trial) { t.bootWithPasswords(cheapestHash) },
	steps: func(t *trial) {
		t.Retry("user passwd", 1, func(ctx context.Context, c *clientv3.Client) error {
			_, err := c.UserChangePassword(ctx, user, password)
			return err
		})
	},
}, {
	name:    "new-certificates",
	summary: "With mutual TLS, each member in turn gets new certificates and restarts.",
	boot:    (*trial).bootWithCertificates,
	steps:   func(t *trial) { t.roll(func(n int) { t.InstallCertificates(true, n) }) },
}, {
	name:    "compaction",
	summary: "Three times, history older than 2 s is compacted and a member is defragmented.",
	boot:    (*trial).boot,
	steps: func(t *trial) {
		for n := 1; n <= 3; n++ {
			t.compact(n)
		}
	},
}, {
	name:    "crowd",
	summary: "A follower restarts under 600 more Go watchers with passwords, at bcrypt cost 7. All 600 must keep running.",
	boot:    func(t *trial) { t.bootWithPasswords("7") },
	steps: func(t *trial) {
		for range crowdSize / 100 {
			var batch []*application
			for range 100 {
				batch = append(batch, &application{identity: identity{"go", reload, crowd}, key: crowdKey})
			}
			t.start(batch)
		}
		t.restart(3)
	},
}, {
	name:    "bulk-load",
	summary: "20 changes among 20,000 other puts are written before the applications start, and again while they run.",
	boot: func(t *trial) {
		t.boot()
		t.load()
	},
	steps: (*trial).load,
}, {
	name:    "revoke-leases",
	summary: "The leases of the waiters and candidates at one member end, and then those of the holders and leaders.",
	boot:    (*trial).boot,
	steps: func(t *trial) {
		t.revokeLeases("n3")
		t.revokeLeases(holder)
	},
}}

func (t *trial) boot() { t.Boot(1, 2, 3) }

// roll prepares and restarts one member after the other.
func (t *trial) roll(prepare func(n int)) {
	for n := 1; n <= 3; n++ {
		prepare(n)
		t.restart(n)
		t.Pause(2 * time.Second)
	}
}

// restart restarts a member gracefully. Calls that wait in its Lock service leave the queue, and jetcd repeats them.
func (t *trial) restart(n int) {
	t.mu.Lock()
	for _, a := range t.applications {
		if a.Library == "jetcd" && a.Use == lock && (a.Role == balanced || a.Role == fmt.Sprint("n", n)) {
			a.mayRequeue = true
		}
	}
	t.mu.Unlock()
	t.Restart(n)
}

func (t *trial) compact(n int) {
	t.readHistory()
	t.Pause(2 * time.Second)
	t.Retry("compact and defragment", n, func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Compact(ctx, t.history.revision(), clientv3.WithCompactPhysical())
		if err == nil || errors.Is(err, rpctypes.ErrCompacted) {
			_, err = c.Defragment(ctx, t.ClientURL(n))
		}
		return err
	})
}

func (t *trial) load() {
	var puts []clientv3.Op
	for i := range 100 {
		puts = append(puts, clientv3.OpPut(fmt.Sprint("bulk/", i), ""))
	}
	for range 20 {
		t.changeWatchedKeys("bulk")
		for range 10 {
			t.do("load", clientv3.OpTxn(nil, puts, nil))
		}
	}
}

// revokeLeases revokes the leases that applications in this role have for locks and elections.
func (t *trial) revokeLeases(role string) {
	mark := func(a *application) bool {
		affected := a.exclusive() && a.Role == role && a.lease != 0
		a.revoked = a.revoked || affected
		return affected
	}
	for _, a := range t.find(mark) {
		t.Must("revoke a lease", t.revoke(a.lease))
	}
}
