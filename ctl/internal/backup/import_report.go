package backup

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/health/capacity"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/offline"
)

// importReport describes the content of a snapshot file, and how it fits a member. It is part of the JSON output of
// import and restore.
type importReport struct {
	SourceVersion   string   `json:"source_version,omitempty"`
	CompactRevision int64    `json:"compact_revision"`
	Leases          int      `json:"leases"`
	Users           int      `json:"users"`
	Roles           int      `json:"roles"`
	AuthEnabled     bool     `json:"auth_enabled"`
	Alarms          []string `json:"alarms,omitempty"`
	Bytes           int64    `json:"data_bytes"`
	MemoryNeeded    int64    `json:"memory_needed_bytes"`
	MemoryLimit     int64    `json:"memory_limit_bytes,omitempty"`
	Adjustments     []string `json:"adjustments,omitempty"`
	Warnings        []string `json:"warnings,omitempty"`

	limitSource string
}

// reportImport prints the adjustments and warnings for a snapshot file, and returns the report.
func reportImport(cmd *cobra.Command, cfg server.Config, got offline.Imported) importReport {
	r := describeImport(cfg, got)
	r.Warnings = append(r.Warnings, r.obstacles(cfg, got)...)
	if err := checkServing(cfg); err != nil {
		r.Warnings = append(r.Warnings, fmt.Sprintf("the data is usable, but the member would not start with these settings: %v", err))
	}
	r.printWarnings(cmd)
	return r
}

// checkServing checks the settings for clients, which an installation ignores. Without client URLs it checks nothing,
// because a job may inherit only a part of the member's settings.
func checkServing(cfg server.Config) error {
	preset := server.DefaultConfig()
	if cfg.ListenClientURLs == preset.ListenClientURLs {
		return nil
	}
	preset.ListenClientURLs, preset.ListenClientHTTPURLs = cfg.ListenClientURLs, cfg.ListenClientHTTPURLs
	preset.AdvertiseClientURLs, preset.ClientTLS = cfg.AdvertiseClientURLs, cfg.ClientTLS
	return preset.Check()
}

func describeImport(cfg server.Config, got offline.Imported) importReport {
	limit, _ := capacity.LimitFor(cfg.MemoryLimitBytes) // after an error, the member uses the same fallback
	r := importReport{
		SourceVersion: got.SourceVersion, CompactRevision: max(got.CompactRevision, 0), Leases: got.Leases, Users: got.Users,
		Roles: got.Roles, AuthEnabled: got.AuthEnabled, Bytes: got.Bytes, MemoryNeeded: capacity.Memory(max(got.Bytes, 1)),
		MemoryLimit: limit.Bytes, limitSource: limit.Source,
	}
	if got.Adjustments != "" {
		r.Adjustments = strings.Split(got.Adjustments, "\n")
	}
	if got.Warning != "" {
		r.Warnings = strings.Split(got.Warning, "\n")
	}
	if got.NoSpaceAlarm {
		r.Alarms = append(r.Alarms, "NOSPACE")
	}
	if got.CorruptAlarm {
		r.Alarms = append(r.Alarms, "CORRUPT")
	}
	return r
}

// obstacles returns the reasons for which the new cluster will reject writes.
func (r *importReport) obstacles(cfg server.Config, got offline.Imported) (lines []string) {
	add := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	if got.NoSpaceAlarm {
		add("the NOSPACE alarm stays active, so the cluster rejects writes that add data; run holdfast alarm disarm once the data is below the quota")
	}
	if got.CorruptAlarm {
		add("the CORRUPT alarm stays active, so the cluster rejects writes. In a snapshot of holdfast migrate prepare, that alarm is the fence: leave it to holdfast migrate finish. " +
			"Otherwise make sure that the snapshot is from an intact member, then run holdfast alarm disarm")
	}
	if allowed := capacity.DataFor(r.MemoryLimit); allowed > 0 && got.Bytes >= allowed {
		add("the data (%s) exceeds the %s that a memory limit of %s (%s) allows, so the member will reject writes that add data, and may run out of memory; give it more than %s, or delete keys and compact before the snapshot",
			cli.BytesText(got.Bytes), cli.BytesText(allowed), cli.BytesText(r.MemoryLimit), r.limitSource, cli.BytesText(r.MemoryNeeded))
	}
	if quota := cmp.Or(cfg.QuotaBytes, server.DefaultQuotaBytes); quota > 0 && got.Bytes >= quota {
		add("the data (%s) exceeds the quota of %s, so the cluster will reject writes that add data; raise --quota-backend-bytes",
			cli.BytesText(got.Bytes), cli.BytesText(quota))
	}
	return lines
}

func (r *importReport) printWarnings(cmd *cobra.Command) {
	for _, line := range r.Adjustments {
		warn(cmd, "adjusted "+line)
	}
	warn(cmd, r.Warnings...)
}

// printRehearsal prints the result of import --dry-run.
func printRehearsal(p *cli.Printer, got offline.Imported, r importReport) error {
	source := "no version recorded, as in Holdfast's files"
	if r.SourceVersion != "" {
		source = "etcd " + cli.Visible(strings.TrimSuffix(r.SourceVersion, ".0"))
	}
	limit := "no limit"
	if r.MemoryLimit > 0 {
		limit = fmt.Sprintf("the limit is %s (%s), which allows %s of data", cli.BytesText(r.MemoryLimit), r.limitSource, cli.BytesText(capacity.DataFor(r.MemoryLimit)))
	}
	return p.Print(struct {
		Revision int64 `json:"revision"`
		Keys     int   `json:"keys"`
		importReport
	}{got.Revision, got.Keys, r}, `source:      %s
content:     %s
alarms:      %s
data:        %s
memory:      %s needed; %s
adjustments: %d
dry run: nothing was imported
`, source, contentText(got), cmp.Or(strings.Join(r.Alarms, ", "), "none"), cli.BytesText(r.Bytes), cli.BytesText(r.MemoryNeeded), limit, len(r.Adjustments))
}

func contentText(got offline.Imported) string {
	compacted := "never compacted"
	if got.CompactRevision > 0 {
		compacted = fmt.Sprintf("compacted at %d", got.CompactRevision)
	}
	return fmt.Sprintf("revision %d, %s, %s, %s, %s, %s, auth enabled: %t", got.Revision, compacted, cli.Plural(got.Keys, "key"),
		cli.Plural(got.Leases, "lease"), cli.Plural(got.Users, "user"), cli.Plural(got.Roles, "role"), got.AuthEnabled)
}
