// Command simulator is `holdfast sim` alone. `holdfast sim --bug` compiles it with a mutant, and --protocol with
// users' packages. An error is written to a file, so that the parent process reports it, once. The file is empty
// after a success, and missing if the simulated code has ended the process.
//
//	simulator ERROR-FILE [ARGUMENT...]
package main

import (
	"log"
	"os"
	"runtime/debug"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/sim/laboratory/rebuild"
	"github.com/holdfast-db/holdfast/sim/simcmd"
)

func main() {
	if len(os.Args) < 2 {
		log.Fatal("usage: simulator ERROR-FILE [ARGUMENT...]")
	}
	debug.SetMaxStack(64 << 20) // endless recursion fails before it fills the memory
	if report, err := os.Create(os.Args[1] + rebuild.CrashSuffix); err == nil {
		_ = debug.SetCrashOutput(report, debug.CrashOptions{}) // without the copy, the parent's message only lacks the seed
	}
	c := simcmd.NewCommand(nil)
	c.SetOut(os.Stdout)
	os.Stdout = os.Stderr // text that the simulated code prints must not mix with JSON or CSV
	c.SilenceUsage, c.SilenceErrors = true, true
	c.SetArgs(os.Args[2:])
	text, code := "", 0
	if err := c.Execute(); err != nil {
		text, code = err.Error(), cli.ExitCode(err)
	}
	if err := os.WriteFile(os.Args[1], []byte(text), 0o600); err != nil {
		log.Print(err)
	}
	os.Exit(code)
}
