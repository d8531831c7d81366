// Command simulator is `holdfast sim` alone. `holdfast sim --bug` compiles it with a mutant. An error is written to a
// file, so that the parent process reports it, once.
//
//	simulator ERROR-FILE [ARGUMENT...]
package main

import (
	"log"
	"os"

	"github.com/holdfast-db/holdfast/cmd/holdfast/internal/simcmd"
	"github.com/holdfast-db/holdfast/internal/cli"
)

func main() {
	if len(os.Args) < 2 {
		log.Fatal("usage: simulator ERROR-FILE [ARGUMENT...]")
	}
	c := simcmd.New(nil)
	c.SilenceUsage, c.SilenceErrors = true, true
	c.SetArgs(os.Args[2:])
	if err := c.Execute(); err != nil {
		if err := os.WriteFile(os.Args[1], []byte(err.Error()), 0o600); err != nil {
			log.Print(err)
		}
		os.Exit(cli.ExitCode(err))
	}
}
