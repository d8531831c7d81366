//go:build !windows

package disk

import "os"

func openFile(name string, flag int) (*os.File, error) { return os.OpenFile(name, flag, 0o600) }
func rename(oldname, newname string) error             { return os.Rename(oldname, newname) }
func remove(name string) error                         { return os.Remove(name) }

// isRemoved returns false, because a removed file loses its name immediately.
func isRemoved(string) bool { return false }
