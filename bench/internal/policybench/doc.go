// Package policybench compares batching policies under a chosen load, round-trip time and disk.
//
// It runs whole members (package replica) in this process: the server's code for batching, Raft, the WAL and its idle
// marks, and the state machine. Only the driver is the benchmark's own (member.go). There is no gRPC: clients use bare
// sockets (clients.go), and frames between members travel in memory.
// A command deletes an absent key of 256 bytes, so the store doesn't grow with the length of the run.
package policybench
