//go:build linux

// Command inside is the agent, which make guest builds and runs in the emulated machine.
package main

import (
	"log"

	"github.com/holdfast-db/holdfast/test/guest/agent"
)

func main() {
	if !agent.InGuest() {
		log.Fatal("the agent runs only in the emulated machine; run make guest")
	}
	agent.Main()
}
