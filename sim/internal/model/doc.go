// Package model is the simulator's reference implementation of the replicated state
// machine: keys, leases, users and roles.
//
// The simulator applies each committed command to a Model and compares the members'
// results, reads and watch events with the model's. The model uses the request and result
// types of mvcc, member/state and member/auth, but none of their logic.
package model
