// Command holdfast is a replicated key-value store that every etcd v3 client
// can use, and the tools around it.
//
// Without a subcommand, holdfast runs a server and accepts etcd's flags:
//
//	holdfast --name n1 --data-dir n1.etcd
//
// Package app assembles the commands of ctl, sim, linearizability, course and bench.
// docs/reference/commands.md is their reference.
package main

import "github.com/holdfast-db/holdfast/cmd/holdfast/app"

func main() { app.Main() }
