package backup

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/base/tlsfiles"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/offline"
)

// NewMigrateCheck returns "holdfast migrate check", a dry run of import that fails whenever the migration would fail.
func NewMigrateCheck() *cobra.Command {
	var f snapshotFlags
	cmd := &cobra.Command{
		Use:   "check FILE [flags of serve]",
		Short: "Verify that this machine can import and serve etcd's data",
		Long: `Verify, while etcd runs undisturbed, that this machine's member could be created and
started. FILE is a recent snapshot from "etcdctl snapshot save". Pass the flags, ETCD_*
variables or configuration file that Holdfast will start with, and run the command on every
machine, as the member's user.

The command fails if the settings or certificates are unusable, if the data directory has
data or isn't writable, if the data exceeds the memory, the quota or the free disk space, if
the new cluster has fewer members, or if FILE has an alarm. It leaves no file behind.`,
		Example: `  etcdctl snapshot save rehearsal.db
  holdfast migrate check rehearsal.db --config-file /etc/holdfast/holdfast.yaml`,
	}
	f.bind(cmd, func(cfg server.Config, file string, p *cli.Printer) error {
		warn(cmd, cfg.Warnings...)
		if err := errors.Join(cfg.Check(), checkCertificates(cfg.ClientTLS), checkCertificates(cfg.PeerTLS)); err != nil {
			return cli.ExitWith(cli.ExitConfig, err)
		}
		if err := checkOwnDataDir(cfg); err != nil { // first, because the rehearsal would advise --allow-missing-writes
			return err
		}
		got, err := rehearseImport(cmd, cfg, file, f.options)
		if err != nil {
			return importError(err)
		}
		report := describeImport(cfg, got)
		isFrom := func(versions ...string) bool {
			return slices.ContainsFunc(versions, func(v string) bool { return strings.HasPrefix(got.SourceVersion, v) })
		}
		if got.AuthEnabled && isFrom("3.4.", "3.5.") {
			report.Warnings = append(report.Warnings, "older releases of etcd 3.4 and 3.5 skip permission checks behind the fence: if you don't trust all clients, migrate without a fence, as docs/from-etcd.md describes")
		}
		if got.AuthEnabled && isFrom("3.4.", "3.5.", "3.6.") {
			report.Warnings = append(report.Warnings, "the member list will need a login, unlike in older releases of etcd 3.4 to 3.6: before you migrate, set use_proxies: true for Patroni up to 4.1.0, and check other clients with docs/reference/older-etcd.md")
		}
		report.printWarnings(cmd)
		problems := f.machineProblems(cfg, file, got)
		for _, obstacle := range report.obstacles(cfg, got) {
			problems = append(problems, errors.New(obstacle))
		}
		if len(problems) > 0 {
			return errors.Join(append(problems, errors.New("this machine is not ready for the migration"))...)
		}
		next := "once this check has passed on every machine: holdfast migrate prepare DIR"
		return p.Print(struct {
			importReport
			Next []string `json:"next"`
		}{report, []string{next}}, "this machine is ready: %s; %s of data need %s of memory\nnext:\n  %s\n",
			contentText(got), cli.BytesText(report.Bytes), cli.BytesText(report.MemoryNeeded), next)
	})
	return cmd
}

func checkCertificates(t server.TLS) error {
	files := tlsfiles.Files{Cert: t.CertFile, Key: t.KeyFile, ClientCert: t.ClientCertFile, ClientKey: t.ClientKeyFile, CA: t.TrustedCAFile, CRL: t.CRLFile}
	if files.Cert == "" && files.Key == "" {
		return nil
	}
	_, err := tlsfiles.New(files, tlsfiles.Options{})
	return err
}

func checkOwnDataDir(cfg server.Config) error {
	dir := cmp.Or(cfg.DataDir, server.DefaultDataDir(cfg.Name))
	if _, err := os.Stat(filepath.Join(dir, "member", "snap", "db")); err == nil {
		return fmt.Errorf("%s is etcd's data directory, which etcd still uses during the import: give Holdfast another --data-dir", dir)
	}
	return nil
}

func (f *snapshotFlags) machineProblems(cfg server.Config, file string, got offline.Imported) (problems []error) {
	if got.Voters < got.FormerVoters && !f.options.AllowFewerMembers {
		problems = append(problems, fmt.Errorf("etcd has %d voting members, but these settings describe a cluster of %d: list every member in --initial-cluster, or add --allow-fewer-members", got.FormerVoters, got.Voters))
	}
	dir := cmp.Or(cfg.DataDir, server.DefaultDataDir(cfg.Name))
	if segments, _ := filepath.Glob(filepath.Join(cfg.WALDir, "*-*.wal")); cfg.WALDir != "" && len(segments) > 0 {
		problems = append(problems, fmt.Errorf("%s holds etcd's WAL: give Holdfast another --wal-dir", cfg.WALDir))
	}
	need := got.Bytes + walBytesMin
	if info, err := os.Stat(file); err == nil {
		need += 2 * info.Size() // the final snapshot, and the copy that the import unpacks
	}
	if err := checkRoom(dir, need); err != nil {
		problems = append(problems, err)
	}
	if cfg.WALDir != "" {
		if err := checkRoom(cfg.WALDir, walBytesMin); err != nil {
			problems = append(problems, err)
		}
	}
	return problems
}

// walBytesMin is room for the first segments of a WAL.
const walBytesMin = 128 << 20

// checkRoom verifies that this user can create files of so many bytes in dir, which need not exist yet.
func checkRoom(dir string, need int64) error {
	existing := filepath.Clean(dir)
	for existing != filepath.Dir(existing) {
		if _, err := os.Stat(existing); !errors.Is(err, fs.ErrNotExist) {
			break
		}
		existing = filepath.Dir(existing)
	}
	probe, err := os.MkdirTemp(existing, ".holdfast-check-")
	if err == nil {
		err = os.Remove(probe)
	}
	if err != nil {
		return fmt.Errorf("this user cannot write to %s: create that directory for the member's user (%w)", dir, err)
	}
	if free, known := platform.FreeBytes(existing); known && free < need {
		return fmt.Errorf("the disk of %s has %s free, but the import needs %s: free space, or choose another disk", dir, cli.BytesText(free), cli.BytesText(need))
	}
	return nil
}
