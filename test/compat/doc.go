// Package compat checks the two promises of compatibility. Programs and scripts that follow the last release's manual
// keep working, and so does a rolling upgrade from that release (proc.Releases). The files that any release has stored
// still open (storedReleases). The package contains only tests.
//
// testdata records the interfaces of the last release:
//
//	exported/             exported names; only the packages that docs/reference/library.md offers are compared
//	config-fields.txt     fields and methods of server.Config
//	commands.txt          commands of the binary and their flags
//	variables.txt         environment variables that a member reads
//	client-variables.txt  environment variables that client commands read
//	configuration.yaml    a configuration file with all keys
//	routes.txt            HTTP paths, with the response to a plain request
//	methods.txt           gRPC methods
//	metrics.txt           metrics with types and labels
//	scenarios/            the simulator's scenario files
//	program/              a program that uses the packages
//
// Remove a line from these records, or list a name in intendedChanges, only if users gain. If the release's manual shows
// the item, add the upgrade step to docs/reference/releases.md.
//
// testdata also has the files of all releases, which are never changed or removed:
//
//	data/       a member's data directory from each release, and its expected contents;
//	            also a directory that 0.3 restored, and directories that several releases wrote in turn
//	clusters/   the data directories of three stopped members, from 0.2 and from 0.9
//	archives/   continuous backups whose follower was killed, and their lists of changes
//	layouts/    data directories in each state in which 0.10 could leave the older layout (see layout_test.go)
//
// The tests of mixed clusters build the last release from the repository's history, once, into the user's cache
// directory. They are skipped in a shallow clone. No test builds an earlier release.
//
// # After a release
//
// In a clean checkout of the released commit, run these commands, with FILE in a temporary directory:
//
//	go test -count=1 ./test/compat -run 'Stay|Member' -rewrite
//	go test -count=1 ./test/compat -run 'WriteData|WriteScenarios' -release COMMIT
//	go tool -modfile=internal/tools/go.mod apidiff -m -w FILE github.com/holdfast-db/holdfast
//	go run -C internal/tools ./exported FILE ../../test/compat/testdata/exported/COMMIT.zip
//
// Then make COMMIT the entry of proc.Releases, and append it to storedReleases. Delete the previous files in exported/ and
// scenarios/, and empty intendedChanges. If the archive format has changed, also add an archive. Review the diff for removals.
//
// HOLDFAST_BIN=PATH runs the tests against another build of the server. With that variable, TestWriteCluster stores a
// cluster of any release.
package compat
