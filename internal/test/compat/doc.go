// Package compat checks backward compatibility: programs, scripts and data that
// worked with a release must keep working. It contains only tests.
//
// testdata records the interfaces of the releases (proc.Releases). The lists are cumulative;
// the directories have files for each release:
//
//	exported/             exported names of the packages that other programs import
//	commands.txt          commands of the binary and their flags
//	variables.txt         environment variables that a member reads
//	client-variables.txt  environment variables that client commands read
//	configuration.yaml    a configuration file with all keys
//	routes.txt            HTTP paths, with the response to a plain request
//	methods.txt           gRPC methods
//	metrics.txt           metrics with types and labels
//	data/                 a member's data directory from each release, and its expected contents;
//	                      also a directory that 916dbc68 restored, and five that several releases wrote in turn
//	archives/             continuous backups whose follower was killed, and their lists of changes
//	scenarios/            the simulator's scenario files
//	program/              a program that uses the packages, and is never adapted to them
//
// A change may add to these records but never remove from them. A renamed export
// keeps its old name as an alias or a forwarding function, marked "Deprecated:", in
// its package's deprecated.go.
//
// The mixed-version tests build each release from the repository's history into
// bin, once. They are skipped in a shallow clone.
//
// # After a release
//
// In a clean checkout of the released commit, run these commands, with FILE in a
// temporary directory, and add COMMIT to proc.Releases:
//
//	go test -count=1 ./internal/test/compat -run 'Stay|Member' -rewrite
//	go test -count=1 ./internal/test/compat -run Write -release COMMIT
//	go tool -modfile=internal/tools/go.mod apidiff -m -w FILE github.com/holdfast-db/holdfast
//	go run -C internal/tools ./exported FILE ../test/compat/testdata/exported/COMMIT.zip
//
// If the archive format has changed, also add an archive.
// Then review the diff for removals. HOLDFAST_BIN=PATH runs the tests against another
// build of the server.
package compat
