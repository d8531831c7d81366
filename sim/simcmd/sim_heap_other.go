//go:build !linux

package simcmd

func adviseLargePages([]byte) {}
