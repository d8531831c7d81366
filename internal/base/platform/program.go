package platform

import "runtime"

// Program returns the file name for a program that is built to be run: Windows runs only files with an extension.
func Program(name string) string {
	if runtime.GOOS == "windows" {
		return name + ".exe"
	}
	return name
}
