package serve

import (
	"fmt"
	"runtime"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/server/api"
)

// NewVersion returns the command "version".
func NewVersion() *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the version",
		Args:  cobra.NoArgs,
		Run: func(cmd *cobra.Command, _ []string) {
			version, revision := cli.BuildVersion()
			fmt.Fprintf(cmd.OutOrStdout(), "holdfast %s (%s), etcd API %s, %s %s/%s\n",
				version, revision, api.Version, runtime.Version(), runtime.GOOS, runtime.GOARCH)
		},
	}
}

// VersionText is the output of --version. It has etcd's format, since tools that
// start "etcd" parse the first line.
func VersionText() string {
	_, revision := cli.BuildVersion()
	return fmt.Sprintf("etcd Version: %s\nGit SHA: %s\nGo Version: %s\nGo OS/Arch: %s/%s\n",
		api.Version, revision, runtime.Version(), runtime.GOOS, runtime.GOARCH)
}
