//go:build !linux

package testdisk

import "time"

func sleepUntil(due time.Time) { time.Sleep(time.Until(due)) }
