package server

import (
	"io"
	"log/slog"

	"github.com/holdfast-db/holdfast/server/internal/logging"
	"github.com/holdfast-db/holdfast/server/settings"
)

// Config is a member's configuration. Its fields are etcd's flags. They are declared in [settings.Config], because the
// member's components read them and can't import this package. This command lists the fields:
//
//	go doc github.com/holdfast-db/holdfast/server/settings.Config
type Config = settings.Config

// TLS has the certificate files of one port. [settings.TLS] lists the fields.
type TLS = settings.TLS

// Defaults of etcd.
const (
	DefaultName         = settings.DefaultName
	DefaultClientURLs   = settings.DefaultClientURLs
	DefaultPeerURLs     = settings.DefaultPeerURLs
	DefaultQuotaBytes   = settings.DefaultQuotaBytes
	DefaultRequestBytes = settings.DefaultRequestBytes
	DefaultToken        = settings.DefaultToken
	DefaultLogRotation  = settings.DefaultLogRotation
)

// DefaultConfig returns the configuration of a single member on localhost.
func DefaultConfig() Config { return settings.DefaultConfig() }

// DefaultDataDir returns the data directory of a member whose configuration names none.
func DefaultDataDir(name string) string { return settings.DefaultDataDir(name) }

// NewLogger returns a logger for Config.Logger that writes one JSON object a line, with the fields of etcd's log lines.
func NewLogger(w io.Writer, level slog.Level) *slog.Logger { return logging.New(w, level) }
