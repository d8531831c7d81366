package settings

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
)

// Gate is one of etcd's feature gates.
type Gate struct {
	Name   string
	beta   bool // else alpha
	preset bool // the default
}

// Stage returns BETA or ALPHA.
func (g Gate) Stage() string {
	if g.beta {
		return "BETA"
	}
	return "ALPHA"
}

// KnownGates are the feature gates of etcd 3.7. AllAlpha and AllBeta set all
// gates of their stage that aren't set by name.
var KnownGates = []Gate{
	{"AllAlpha", false, false},
	{"AllBeta", true, false},
	{"CompactHashCheck", false, false},
	{"FastLeaseKeepAlive", true, true},
	{"InitialCorruptCheck", false, false},
	{"LeaseCheckpoint", false, false},
	{"LeaseCheckpointPersist", false, false},
	{"PriorityRequest", false, false},
	{"SetMemberLocalAddr", false, false},
	{"StopGRPCServiceOnDefrag", false, false},
	{"TxnModeWriteWithSharedBuffer", true, true},
}

// CheckGates returns an error for a wrong value of --feature-gates.
func CheckGates(list string) error {
	_, err := parseGates(list)
	return err
}

// GateHelp lists the gates with their defaults.
func GateHelp() string {
	var parts []string
	for _, g := range KnownGates {
		parts = append(parts, fmt.Sprintf("%s (%s, default %t)", g.Name, g.Stage(), g.preset))
	}
	return strings.Join(parts, ", ")
}

// parseGates reads NAME=true|false,… and returns the value of every gate.
// Errors are etcd's.
func parseGates(list string) (map[string]bool, error) {
	set := map[string]bool{}
	for item := range strings.SplitSeq(list, ",") {
		if item == "" {
			continue
		}
		name, text, ok := strings.Cut(item, "=")
		name, text = strings.TrimSpace(name), strings.TrimSpace(text)
		if !ok {
			return nil, fmt.Errorf("missing bool value for %s", name)
		}
		value, err := strconv.ParseBool(text)
		if err != nil {
			return nil, fmt.Errorf("invalid value of %s=%s, err: %w", name, text, err)
		}
		if !slices.ContainsFunc(KnownGates, func(g Gate) bool { return g.Name == name }) {
			return nil, fmt.Errorf("unrecognized feature gate: %s", name)
		}
		set[name] = value
	}
	return effectiveGates(set), nil
}

// effectiveGates adds the defaults to the gates that were set.
func effectiveGates(set map[string]bool) map[string]bool {
	out := map[string]bool{}
	for _, g := range KnownGates {
		all := "AllAlpha"
		if g.beta {
			all = "AllBeta"
		}
		value, explicit := set[g.Name]
		stage, staged := set[all]
		switch {
		case explicit:
			out[g.Name] = value
		case staged:
			out[g.Name] = stage
		default:
			out[g.Name] = g.preset
		}
	}
	return out
}

// LocalAddress returns the address from which links to peers are dialled, if the
// feature gate SetMemberLocalAddr is on: the first advertised peer address that
// other machines can reach. Peers then check this member's certificate against it.
func (s *Settings) LocalAddress() (ip net.IP, wanted bool) {
	if !s.Gates["SetMemberLocalAddr"] {
		return nil, false
	}
	for _, u := range s.AdvertisePeer {
		if ip := net.ParseIP(u.Hostname()); ip != nil && !ip.IsLoopback() && !ip.IsUnspecified() {
			return ip, true
		}
	}
	return nil, true
}
