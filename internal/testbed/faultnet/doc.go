// Package faultnet injects network faults between real server processes: partitions, one-way cuts, delays and
// connection resets.
//
// [Conditions] records the faults of each direction between two members. [Proxies] applies them to TCP connections on
// loopback, and needs no privileges. The torture command and package servertest both use the proxies; torture can also
// apply the same Conditions to IP packets between network namespaces.
package faultnet
