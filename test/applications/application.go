package applications

import (
	"fmt"
	"strings"
)

// The uses, named after their pages in the manual.
const (
	configuration = "configuration"
	reload        = "reload"
	discovery     = "discovery"
	lock          = "lock"
	election      = "election"
	tasks         = "tasks"
)

// The roles of applications, besides n1, n2 and n3, which know only that member's address.
const (
	balanced = "balanced" // knows all addresses, as do the next two roles
	holder   = "holder"   // holds its lock, or leads, throughout the event
	busy     = "busy"     // takes turns throughout the event
	crowd    = "crowd"    // one of many at n3
)

// application is one instance of a use, with a client of its own, and the record of its reports.
//
// Each library has one program, which runs its applications concurrently. The program reads commands, one per line:
//
//	start ID USE ROLE KEY URL,URL   start an application; KEY is the prefix to watch, or the name of the lock or election
//	put                             each configuration application sends one put, which must succeed without a retry
//	finish                          the event is over: release locks, do one more round of work, and report "done"
//
// The program prints reports, and judges nothing:
//
//	ID ready                        the application is at work
//	ID lease LEASE                  its current lease
//	ID watching REVISION            it watches from this revision
//	ID saw HEADER REVISION=VALUE... one watch response; a deletion has no value
//	ID wrote KEY                    an idempotent write was acknowledged
//	ID acquired REVISION            it was told that it holds the lock or leads, and then read at this revision
//	ID done                         it has finished, but keeps its watch and registration
//	ID lost REASON                  its lease ended, or a fenced write was rejected
//	ID stopped ERROR                its library gave up
type application struct {
	identity
	key string

	ready, done bool
	ended       string // "lost" or "stopped"
	reason      string // for the end
	revoked     bool   // the event has revoked the lease
	mayRequeue  bool   // a graceful stop may have ended its call of the Lock service
	lease       int64
	from        int64 // 0 without a watch
	responses   []response
	wrote       []string
	turns       []turn
}

// identity names the same application on both servers.
type identity struct {
	Library string `json:"library"`
	Use     string `json:"use"`
	Role    string `json:"role"`
}

func (i identity) String() string { return i.Library + " " + i.Use + " " + i.Role }

// pinned reports whether the application uses the same member in every trial.
func (i identity) pinned() bool { return i.Role != balanced && i.Role != holder && i.Role != busy }

func (i identity) exclusive() bool { return i.Use == lock || i.Use == election }

type response struct {
	header  int64
	changes []string // REVISION=VALUE
}

type turn struct{ lease, revision int64 }

// record adds a report without its ID. An application that has ended counts as a process that has exited.
func (a *application) record(report string) (err error) {
	if a.ended != "" {
		return nil
	}
	kind, rest, _ := strings.Cut(report, " ")
	var revision int64
	switch kind {
	case "ready":
		a.ready = true
	case "lease":
		_, err = fmt.Sscan(rest, &a.lease)
	case "watching":
		_, err = fmt.Sscan(rest, &a.from)
	case "saw":
		if _, err = fmt.Sscan(rest, &revision); err == nil {
			a.responses = append(a.responses, response{revision, strings.Fields(rest)[1:]})
		}
	case "wrote":
		a.wrote = append(a.wrote, rest)
	case "acquired":
		_, err = fmt.Sscan(rest, &revision)
		a.turns = append(a.turns, turn{a.lease, revision})
	case "done":
		a.done = true
	case "lost", "stopped":
		a.ended, a.reason = kind, rest
	default:
		err = fmt.Errorf("unknown report %q", kind)
	}
	return err
}

// lastValue is the value of the write with which a trial tests, after the event, that the watches still work.
const lastValue = "last"

// sawLast reports whether the application's watch, if any, has delivered lastValue.
func (a *application) sawLast() bool {
	for _, r := range a.responses {
		for _, change := range r.changes {
			if strings.HasSuffix(change, "="+lastValue) {
				return true
			}
		}
	}
	return a.from == 0
}

// plan returns the applications of one library.
func plan(l *library) (list []*application) {
	for _, use := range l.uses {
		roles := []string{"n1", "n2", "n3", balanced}
		if use == lock || use == election {
			roles = append(roles, holder, busy, busy)
		}
		for _, role := range roles {
			list = append(list, &application{identity: identity{l.Name, use, role}, key: keyOf(l, use, role)})
		}
	}
	return list
}

// keyOf returns the argument KEY of an application. Go's concurrency package and jetcd, which calls the Lock and
// Election services, queue behind each other.
func keyOf(l *library, use, role string) string {
	switch {
	case use == configuration || use == reload:
		return "config/" + l.Name
	case use == discovery:
		return "services/"
	case use == tasks:
		return "tasks/"
	case role == busy && l.rival != "":
		return use + "s/busy"
	case role == busy:
		return use + "s/busy-" + l.Name
	case l.rival != "" && (role == "n1" || role == "n3"):
		return use + "s/" + l.rival
	}
	return use + "s/" + l.Name
}
