package main

import (
	"debug/buildinfo"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
)

// versionOf returns the version of the packages, from a binary that runs on this machine.
func versionOf(binary string) (string, error) {
	info, err := buildinfo.ReadFile(binary)
	if err != nil {
		return "", err
	}
	var number string
	out, err := exec.Command(binary, "version").Output()
	if err == nil {
		_, err = fmt.Sscanf(string(out), "holdfast v%s", &number)
	}
	if err != nil {
		return "", fmt.Errorf("holdfast version: %w", err)
	}
	return packageVersion(number, info.Main.Version)
}

// untagged matches the time and the commit in a pseudo-version of Go.
var untagged = regexp.MustCompile(`\d{14}-[0-9a-f]{12}`)

// packageVersion makes a commit without a tag a prerelease of the source's number, so that package managers upgrade
// from one commit to the next, and then to the release.
func packageVersion(number, module string) (string, error) {
	if commit := untagged.FindString(module); commit != "" {
		return number + "-" + commit, nil
	}
	if tagged, _, _ := strings.Cut(module, "-"); tagged != "v"+number {
		return "", fmt.Errorf("the commit has the version %s, but its source has the release number %s: correct the tag, or internal/base/release", module, number)
	}
	return module[1:], nil
}
