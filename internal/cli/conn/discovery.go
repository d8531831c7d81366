package conn

import (
	"context"
	"log/slog"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/cli/srv"
)

// DiscoveryFlags select the DNS SRV records that list the members.
type DiscoveryFlags struct {
	Domain, name string
	insecure     bool
}

// Bind adds the flags to cmd.
func (f *DiscoveryFlags) Bind(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.Domain, "discovery-srv", "", "DNS domain whose SRV records list the members; overrides --endpoints")
	cmd.Flags().StringVar(&f.name, "discovery-srv-name", "", "suffix of the service name in DNS")
	cmd.Flags().BoolVar(&f.insecure, "insecure-discovery", false, "accept endpoints from DNS without verifying their certificates")
}

// LookUp returns the endpoints from DNS, as srv.Lookup does, or none if no domain is set.
func (f *DiscoveryFlags) LookUp(ctx context.Context, caFile string, log *slog.Logger) ([]srv.Endpoint, error) {
	if f.Domain == "" {
		return nil, nil
	}
	return srv.Lookup(ctx, srv.Query{Domain: f.Domain, Name: f.name, CAFile: caFile, Insecure: f.insecure, Log: log})
}
