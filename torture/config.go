package torture

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Fault is a kind of thing that goes wrong.
type Fault string

// The kinds of faults. nemesis.go, churn.go, rolling.go, certificates.go, link_disk_faults.go and slow_clients.go
// implement them.
const (
	Kill      Fault = "kill"      // SIGKILL: any member, the leader, a majority
	KillAll   Fault = "killall"   // SIGKILL to all members at once
	Stop      Fault = "stop"      // SIGSTOP, later SIGCONT
	Cut       Fault = "cut"       // links between members, both directions or one
	Delay     Fault = "delay"     // of what members send to each other
	PowerLoss Fault = "powerloss" // a killed member loses what it did not sync
	SlowDisk  Fault = "slowdisk"  // syncs take long, or stall
	FailDisk  Fault = "faildisk"  // writes or syncs fail; the disk is full
	Churn     Fault = "churn"     // a member is removed, and joins again without data
	Roll      Fault = "roll"      // each member in turn is stopped with SIGTERM and started again
	Rebuild   Fault = "rebuild"   // each member in turn is removed, and joins again without data
	Renew     Fault = "renew"     // certificates, authorities and permissions change; needs Config.Secure

	SlowClient Fault = "slowclient" // a client requests much and stops reading
)

// Faults are all kinds.
func Faults() []Fault {
	return []Fault{Kill, KillAll, Stop, Cut, Delay, Churn, Roll, Rebuild, Renew, PowerLoss, SlowDisk, FailDisk, SlowClient}
}

// needsTestDisk reports whether the server has to be started with --test-disk.
func (f Fault) needsTestDisk() bool { return f == PowerLoss || f == SlowDisk || f == FailDisk }

// FaultsOfAnyServer are the kinds that etcd can be put through, too: it has no --test-disk, and reads the authorities
// that it trusts at its start only.
func FaultsOfAnyServer() []Fault {
	return slices.DeleteFunc(Faults(), func(f Fault) bool { return f.needsTestDisk() || f == Renew })
}

// ParseFaults reads kinds separated by commas; "all" and "none" are allowed, too.
func ParseFaults(text string) ([]Fault, error) {
	switch text {
	case "all":
		return Faults(), nil
	case "none", "":
		return nil, nil
	}
	var out []Fault
	for word := range strings.SplitSeq(text, ",") {
		f := Fault(strings.TrimSpace(word))
		if !slices.Contains(Faults(), f) {
			return nil, fmt.Errorf("unknown fault %q; valid faults are %s", word, strings.Trim(fmt.Sprint(Faults()), "[]"))
		}
		if !slices.Contains(out, f) {
			out = append(out, f)
		}
	}
	return out, nil
}

// Config holds the settings of a run. A field's zero value is usable only where its comment says so; see Defaults.
type Config struct {
	Binary    string        // server under test
	Mix       string        // another build of Holdfast, which every second member runs; "" for none
	Dir       string        // for data and logs; must exist
	Members   int           // 1 and more
	Writers   int           // concurrent clients
	Keys      int           // keys that they write to
	Watchers  int           // concurrent watchers
	Rounds    int           // at most, on one cluster; 0: For decides
	For       time.Duration // no round begins later than this; 0: Rounds decides
	Length    time.Duration // of a round's load; healing and checks come on top
	Seed      uint64        // of requests and faults
	Faults    []Fault       // the kinds to draw from
	Network   NetworkKind   // between members; "" is Proxies
	Secure    bool          // certificates on both sides of every connection, users with passwords and roles
	Each      bool          // a round goes on until the nemesis has done each of its actions once
	Archive   bool          // a continuous backup runs and is killed, and its restores are compared with the cluster
	GRPCProxy bool          // some writers and watchers connect through a grpc-proxy; excludes Secure
	Args      []string      // further flags for the servers

	OnRound  func(Round)  // called as each round ends; nil for nothing
	OnStatus func(Status) // called about each second; nil for nothing
	KeepDir  string       // where the report and the histories of failed rounds go; "" for nowhere
}

// Defaults is one round that is short enough for a test and long enough to find bugs.
func Defaults() Config {
	return Config{Members: 3, Writers: 64, Keys: 1024, Watchers: 8, Rounds: 1, Length: 10 * time.Second, Seed: 1, Faults: insecure(Faults())}
}

// insecure leaves out the kinds that need certificates.
func insecure(fs []Fault) []Fault {
	return slices.DeleteFunc(fs, func(f Fault) bool { return f == Renew })
}

// AllFaults returns the faults that apply to a cluster of this configuration.
func (c Config) AllFaults() []Fault {
	if c.Secure {
		return Faults()
	}
	return insecure(Faults())
}

func (c Config) has(f Fault) bool { return slices.Contains(c.Faults, f) }

func (c Config) validate() error {
	switch {
	case c.Binary == "" || c.Dir == "":
		return fmt.Errorf("torture: a binary and a directory are required")
	case c.Network != "" && c.Network != Proxies && c.Network != Namespaces:
		return fmt.Errorf("torture: unknown network %q", c.Network)
	case c.has(Renew) && !c.Secure:
		return fmt.Errorf("torture: the %s fault requires --secure", Renew)
	case c.Members < 1 || c.Writers < 1 || c.Keys < 10 || c.Rounds < 0 || c.For < 0 || c.Rounds == 0 && c.For == 0 || c.Length <= 0 || c.Watchers < 0:
		return fmt.Errorf("torture: invalid settings (%d members, %d writers, %d keys, %d watchers, %d rounds of %v, for %v): need at least 1 member, 1 writer and 10 keys, a positive round length, a round count or duration, and no negative value",
			c.Members, c.Writers, c.Keys, c.Watchers, c.Rounds, c.Length, c.For)
	}
	return nil
}
