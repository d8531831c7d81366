// Package proc runs clusters of real server processes, for tests that the simulator can't replace.
//
// The simulator tests the protocol. Tests built on this package check the binary: that it parses its flags, reopens its
// data directory, prints the ready line that harnesses wait for, loses no acknowledged write on SIGKILL, and releases
// its ports. The main users are test/e2e, test/differential, the torture command, the benchmarks and
// server/servertest.
//
//	c, err := proc.Start(ctx, proc.Options{Binary: bin, Members: 3, Dir: dir})
//	c.Members[0].Kill()                // SIGKILL; returns when the process has exited
//	c.Members[0].Restart(ctx)          // same flags and data; returns when the member is ready
//	c.Stop(5 * time.Second)            // SIGTERM to all, then SIGKILL after the grace period
//
// In a test, this starts a cluster and kills it when the test finishes:
//
//	c := proc.StartForTest(t, proc.Options{Binary: bin, Members: 3})
//
// # Guarantees
//
//   - The binary is a parameter. Any server that accepts etcd's flags and prints etcd's ready line works, so the same
//     tests and benchmarks run against both Holdfast and etcd. This package must therefore not import the server.
//   - On Linux and Windows, the kernel kills the members when the parent process exits. Stop kills a member that
//     ignores SIGTERM.
//   - A member keeps its ports while it is down. A process reserves a block of ports by listening on the first port of
//     the block. The blocks are below Linux's ephemeral range, so neither another test nor an outgoing connection takes
//     the port of a killed member.
//   - A member appends its output to one log file across restarts.
//
// # Other faults
//
// This package only kills and pauses processes, and makes their syncs hang. For partitions, put the proxies of
// internal/testbed/faultnet between the members. SIGKILL leaves the page cache intact, so it doesn't detect a missing
// fsync; internal/disk/testdisk simulates power loss.
package proc
