// Package diagnose implements top and du, which name the clients and keys behind a cluster's load and size. The console
// shows the same reports.
package diagnose

import "github.com/spf13/cobra"

// Commands returns top and du.
func Commands() []*cobra.Command { return []*cobra.Command{newTop(), newDu()} }
