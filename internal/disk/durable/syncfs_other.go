//go:build !linux

package durable

// syncFileSystem does nothing, because only Linux can sync a single file system.
func syncFileSystem(string) error { return nil }
