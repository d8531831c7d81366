// Package coordination implements the commands lock, elect, register and lease, and the supervision of env --restart.
//
// A lock or an election is a queue of leased keys NAME/LEASE, ordered by create revision, as in etcdctl, the client
// libraries and the Lock and Election services. This package doesn't use client/v3's concurrency package, which fails
// on a leader change, doesn't notice a deleted key, and counts a lease's TTL from the response to a renewal.
//
//	cluster.go    repeats idempotent requests on other members
//	renewal.go    renews a lease, and knows the earliest time at which the lease can expire
//	queue.go      joins the queue, reads the position, and watches a key
//	holder.go     acquires, holds and releases, for lock and elect
//	campaign.go   joins an election, unless its name is shared
//	wait.go       waits for the turn, and reports who holds the lock
//	wrapper.go    starts the user's command, and passes signals on
//	supervise.go  stops the user's command before the lease can expire
//	leftovers.go  limits the wait for processes that outlive the command
//	hold_for.go   keeps a lock after this process has exited
//	register.go   keeps a leased key while a command runs
//	service.go    supervises that command
//	listing.go    withdraws that key while the service fails its check, restarts or stops
//	check.go      runs that check
//	seniority.go  tells which of two instances of register is newer
//	restart.go    replaces a command when its variables change
//	lockout.go    tells when a refused login is final
//	activation.go passes systemd's sockets on to the user's command
//
// The fencing token of elect is not the revision of its turn, because a library's candidate behind it would get a lower
// token. Waiting outside a queue that has a lock would starve elect, so elect instead rewrites the queue's keys after a
// lock.
package coordination

import "github.com/spf13/cobra"

// Commands returns the commands for locks, elections, registrations and leases.
func Commands() []*cobra.Command {
	return []*cobra.Command{newLock(), newElect(), newRegister(), newLease()}
}

// Exit codes of lock and elect.
const (
	exitBusy      = 75
	exitLost      = 76
	exitLeftovers = 124 // as from timeout(1)
	exitSignal    = 128 // plus the number of the signal, as in a shell
)
