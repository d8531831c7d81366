// Package serve implements the commands that run a process: serve, local, config, gateway and
// grpc-proxy. It also tunes the garbage collector of a member and maps its errors to exit codes.
package serve

import "github.com/spf13/cobra"

// Commands returns the commands that run or configure a server.
func Commands() []*cobra.Command {
	return []*cobra.Command{newServe(), newLocal(), newConfig(), newGateway(), newGRPCProxy()}
}
