//go:build !linux

package faultnet

// socketOwner can't find the process on this system: a cut then affects all that its member receives or sends.
func socketOwner(int, int, []int) int { return -1 }
