package server

import (
	"io"
	"log/slog"
	"strconv"
	"time"

	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/server/internal/identity"
	"github.com/holdfast-db/holdfast/server/internal/logging"
	"github.com/holdfast-db/holdfast/server/internal/machine"
	"github.com/holdfast-db/holdfast/server/internal/settings"
	"github.com/holdfast-db/holdfast/server/internal/upkeep"
)

// TickMS is the length of a tick in milliseconds. Heartbeats and elections are
// counted in ticks, so their times are rounded up to multiples of it.
const TickMS = settings.TickMS

// MemberID derives a member's id from its peer URLs and the cluster's token, as
// etcd does.
func MemberID(peerURLs []string, token string) uint64 { return settings.MemberID(peerURLs, token) }

// NewMemberID derives the id that etcd gives a member that is added to a running cluster at the time now.
// Holdfast draws a random id instead.
func NewMemberID(peerURLs []string, now time.Time) uint64 {
	return MemberID(peerURLs, strconv.FormatInt(now.Unix(), 10))
}

// ClusterID derives a cluster's id from the ids of its first members.
func ClusterID(members []uint64) uint64 { return settings.ClusterID(members) }

// CheckURLs returns an error for a flag's value that is not a list of URLs.
func CheckURLs(list string) error { return settings.CheckURLs(list) }

// CheckGates returns an error for a wrong value of --feature-gates.
func CheckGates(list string) error { return settings.CheckGates(list) }

// GateHelp lists the feature gates with their defaults.
func GateHelp() string { return settings.GateHelp() }

// MachineAddress returns the address at which other machines reach this one: that of the
// interface of the default route.
func MachineAddress() (string, error) { return machine.Address() }

// NewLogger returns a logger that writes one JSON object a line, with the
// fields of etcd's log lines.
func NewLogger(w io.Writer, level slog.Level) *slog.Logger { return logging.New(w, level) }

// ErrInconsistent ends a member whose data differs from that of the others.
var ErrInconsistent = upkeep.ErrInconsistent

// ErrRefused ends a member that is being started and that most members of its own
// cluster refuse, for a reason that doesn't pass.
var ErrRefused = recovery.ErrRefused

// ErrForeign is returned for a data directory of etcd's.
var ErrForeign = identity.ErrForeign
