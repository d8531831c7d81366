package status

import (
	"os"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/base/tlsfiles"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/options"
)

// MemberFlags are the flags of commands about a member's own settings and its cluster.
type MemberFlags struct {
	conn.ClientFlags
	configFile string
}

// Bind adds the flags to cmd.
func (f *MemberFlags) Bind(cmd *cobra.Command) {
	f.ClientFlags.Bind(cmd)
	cmd.Flags().StringVar(&f.configFile, "config-file", "", "read the member's settings from this YAML or JSON file, as serve does")
}

// Settings reads the member's settings as the member does; args are its flags. The settings supply the endpoints and
// the certificates, if nothing else does.
func (f *MemberFlags) Settings(cmd *cobra.Command, args []string) (*options.Set, error) {
	if f.configFile != "" {
		args = append([]string{"--config-file", f.configFile}, args...)
	}
	set := options.New()
	if err := set.Parse(args, os.Environ()); err != nil {
		return nil, cli.ExitWith(cli.ExitConfig, err)
	}
	inFlags := cmd.Flags().Changed("endpoints") || cmd.Flags().Changed("discovery-srv")
	if f.Context == "" && !inFlags && conn.FromEnv("ENDPOINTS") == "" {
		f.Endpoints, f.FromDNS.Domain = set.Config.AdvertiseClientURLs, ""
		borrowTLS(&f.TLS, set.Config.ClientTLS, set.Config.PeerTLS)
	}
	return set, nil
}

// useConfigFile is Settings for a command that needs the member's settings only to connect.
func (f *MemberFlags) useConfigFile(cmd *cobra.Command) error {
	if f.configFile == "" {
		return nil
	}
	_, err := f.Settings(cmd, nil)
	return err
}

// borrowTLS uses the files of a member on this machine, as far as they can be read and no flag says otherwise.
func borrowTLS(f *conn.TLSFlags, clients, peers server.TLS) {
	if cas, _ := tlsfiles.ReadCertificates(clients.TrustedCAFile); len(cas) > 0 && f.CACert == "" {
		f.CACert, f.System = clients.TrustedCAFile, true
	}
	own := [2]string{peers.CertFile, peers.KeyFile} // the one that is made for clients, too
	if peers.ClientCertFile != "" {
		own = [2]string{peers.ClientCertFile, peers.ClientKeyFile}
	}
	if _, err := tlsfiles.New(tlsfiles.Files{Cert: own[0], Key: own[1]}, tlsfiles.Options{}); err == nil && f.Cert == "" && f.Key == "" {
		f.Cert, f.Key = own[0], own[1]
	}
}
