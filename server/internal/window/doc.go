// Package window decides how much work a member keeps between admission and apply. Too little leaves disks, links and
// the apply actor idle, and too much makes every client wait. The window has two limits: cost, a command's nominal time,
// for the apply actor, and bytes for the links and disks. Each limit is
//
//	speed × share × target
//
// The apply actor's speed is its cost per unit of busy time. The speed of bytes is an assumed bandwidth until writes queue
// behind bytes, and then the highest recent rate. A pause or a light load lowers neither speed.
//
// Share is the part of the time that the other members' writes leave free, and at least an equal part.
//
// Target is the latency of a write behind a full window: a short queue, the longest recent command, and the time that
// writes spend waiting for round trips, syncs and stalls (latency.go). Such waiting enlarges the window.
//
// The scripts in testdata show the window over time. The package is deterministic.
package window
