// Package simcmd implements `holdfast sim`. The binary embeds this package's sources, and `holdfast sim --bug` compiles
// them with a mutant, so the package must not import the server.
package simcmd
