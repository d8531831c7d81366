//go:build !linux

package faultnet

// socketOwner can't find the process on this system, so a cut affects all of its member's traffic.
func socketOwner(int, int, []int) int { return -1 }
