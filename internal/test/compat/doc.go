// Package compat checks what releases have promised: programs, scripts and data
// that worked with one go on working. It has no code of its own.
//
// testdata records what the releases (proc.Releases) offered. The lists are cumulative;
// the folders have files for each release:
//
//	exported/             exported names of the packages that other programs import
//	commands.txt          commands of the binary and their flags
//	variables.txt         variables that a member reads
//	client-variables.txt  variables that commands for clients read
//	configuration.yaml    a configuration file with all keys
//	routes.txt            paths over HTTP, with what a plain request gets
//	methods.txt           gRPC methods
//	metrics.txt           metrics with types and labels
//	data/                 a member's data directory from each release, and what it holds
//	scenarios/            the simulator's scenario files
//	program/              a program that uses the packages, and is never adapted to them
//
// A change may add to it and take nothing away. An exported name that gets a
// better one stays as an alias or a forwarding function, marked "Deprecated:", in
// the file deprecated.go of its package.
//
// The tests of mixed clusters build each release from the repository's history into
// bin, once. They are skipped in a shallow clone.
//
// # After a release
//
// In a clean checkout of the released commit, run these commands, with FILE in a
// temporary folder, and add COMMIT to proc.Releases:
//
//	go test -count=1 ./internal/test/compat -run 'Stay|Member' -rewrite
//	go test -count=1 ./internal/test/compat -run Write -release COMMIT
//	go tool -modfile=internal/tools/go.mod apidiff -m -w FILE github.com/holdfast-db/holdfast
//	go run -C internal/tools ./exported FILE ../test/compat/testdata/exported/COMMIT.zip
//
// A look at the difference then tells whether anything got lost. With
// HOLDFAST_BIN=PATH the tests ask another build of the server.
package compat
