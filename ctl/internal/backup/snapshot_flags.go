package backup

import (
	"errors"
	"flag"
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/holdfast-db/holdfast/ctl/internal/serve"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/offline"
	"github.com/holdfast-db/holdfast/server/options"
)

// snapshotFlags is the command line that import and restore share: a snapshot file, the
// settings of serve, and a few flags of their own.
type snapshotFlags struct {
	options offline.ImportOptions
	output  string
	args    []string // as typed
}

// progressBytesMin is the file size from which import and restore report their phases.
const progressBytesMin = 8 << 20

// bind makes cmd parse its command line and call do. Flags that cmd already has stay valid.
func (f *snapshotFlags) bind(cmd *cobra.Command, do func(cfg server.Config, file string, p *cli.Printer) error) {
	flags := cmd.Flags()
	flags.BoolVar(&f.options.Unchecked, "skip-hash-check", false, "don't require or verify the trailing SHA-256, which an etcd member's own member/snap/db lacks")
	flags.BoolVar(&f.options.AllowFewerMembers, "allow-fewer-members", false, "accept an --initial-cluster that is smaller than this member's former cluster")
	flags.BoolVar(&f.options.AllowMissingWrites, "allow-missing-writes", false, "accept a file that may lack acknowledged writes, such as a copy of etcd's member/snap/db")
	flags.StringVarP(&f.output, "output", "o", "text", "output format: text or json")
	own := map[string]flag.Value{"o": flags.Lookup("output").Value}
	flags.VisitAll(func(f *pflag.Flag) { own[f.Name] = f.Value })
	describeIdentityFlags(flags)
	cmd.DisableFlagParsing = true // package options reads flags the way etcd does
	cmd.DisableFlagsInUseLine = true
	cmd.ValidArgsFunction = serve.CompleteSettings
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		f.args = args
		set := options.New()
		files, err := set.ParseCommand(own, args, os.Environ())
		if errors.Is(err, flag.ErrHelp) {
			return cmd.Help()
		}
		if err == nil {
			err = cli.ExactArgs(1)(cmd, files)
		}
		if err != nil {
			return cli.ExitWith(cli.ExitUsage, err)
		}
		p, err := cli.NewPrinter(cmd.OutOrStdout(), f.output)
		if err != nil {
			return err
		}
		if info, err := os.Stat(files[0]); err == nil && info.Size() >= progressBytesMin {
			f.options.Progress = cmd.ErrOrStderr()
		}
		return do(set.Config, files[0], p)
	})
}

// describeIdentityFlags lists in the help those flags of serve that affect the new data.
// Package options parses them.
func describeIdentityFlags(flags *pflag.FlagSet) {
	preset := server.DefaultConfig()
	flags.String("config-file", "", "read the member's settings from this file, etcd's or Holdfast's")
	flags.String("name", preset.Name, "the entry of --initial-cluster whose data is created")
	flags.String("data-dir", "", "directory that receives the data, and that the member then starts with (default NAME.etcd)")
	flags.String("wal-dir", "", "directory for the WAL (default: member/wal in the data directory)")
	flags.String("initial-cluster", "", "all members, NAME=PEER-URL,… (default: only this member)")
	flags.String("initial-cluster-token", preset.InitialClusterToken, "token that distinguishes the new cluster from others with the same URLs")
	flags.String("initial-advertise-peer-urls", preset.InitialAdvertisePeerURLs, "URLs at which the other members dial this member, as in --initial-cluster")
}

// warnFewerMembers covers the smaller clusters that are not refused, such as a restore drill.
func (f *snapshotFlags) warnFewerMembers(cmd *cobra.Command, got offline.Imported) {
	if got.Voters < got.FormerVoters && !f.options.AllowFewerMembers {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: the snapshot's cluster had %d voting members and the new cluster has %d; to rebuild the whole cluster, list every member in --initial-cluster\n",
			got.FormerVoters, got.Voters)
	}
}

// installed is the JSON output of import and restore.
type installed struct {
	Member   string   `json:"member_id"`
	Cluster  string   `json:"cluster_id"`
	Voters   int      `json:"voters"`
	Revision int64    `json:"revision"`
	Keys     int      `json:"keys"`
	DataDir  string   `json:"data_dir"`
	OldData  []string `json:"old_data,omitempty"`
	importReport
}

func installedOf(r offline.Restored, report importReport) installed {
	return installed{
		Member: fmt.Sprintf("%x", r.Member), Cluster: fmt.Sprintf("%x", r.Cluster), Voters: r.Voters,
		Revision: r.Revision, Keys: r.Keys, DataDir: r.DataDir, OldData: r.OldData, importReport: report,
	}
}
