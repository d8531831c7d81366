// Package settings declares a member's configuration, validates it, and derives the member's settings. A program that
// embeds a member uses [Config] and [TLS] through their aliases in package server; the other names may change.
//
// [Check] converts a [Config], whose fields correspond to etcd's flags, into [Settings]: it parses
// URLs, applies limits, resolves feature gates, and derives the member and cluster IDs. Errors name
// the flag and say what to change. No other package validates a setting again.
// In the result, BatchPolicy is only the name for batch.New.
//
// The two IDs may still change during startup: package identity replaces them with the IDs in the
// member's data, or with those assigned by the cluster that the member joins. After startup the
// settings are immutable.
package settings
