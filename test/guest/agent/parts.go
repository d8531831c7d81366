//go:build linux

// Package agent is the part of make guest that runs in the guest. The agent is the kernel's first process, or a service
// in the boots that test the package under systemd. It reports to the host through a serial port.
//
// In reading order: parts.go lists the parts, boot.go starts the guest, and trial.go runs one part. drive.go builds
// volumes from the devices of mapper.go, and recording.go cuts their power. member.go runs servers, load.go writes to
// them, and oracle.go judges what they kept. The parts are in power.go, outputs.go, io_errors.go, full.go, package.go,
// no_quorum.go and restarts.go; the last three use systemd.go.
package agent

import (
	"regexp"
	"slices"
	"strings"
)

// The files that the host provides, on a disk of their own.
const (
	Self       = "agent"
	Holdfast   = "holdfast"
	Etcd       = "etcd"
	Package    = "holdfast.deb"
	OldPackage = "holdfast-old.deb"
)

const programs = "/opt/guest/"

// Part is a test with one result.
type Part struct {
	Name string
	// Boot is 0 for the parts that share the first boot. The other boots run systemd. Each part of packageParts
	// continues from the state that the previous part left.
	Boot int
	// Needs are the files that the part uses. The first file of a part without systemd is the server under test.
	Needs []string
	// control names the part that must lose writes before this part's result counts.
	control []string
	run     func(*trial)
}

var fileSystems = []string{"ext4", "xfs", "btrfs"}

// Parts returns all parts, in the order in which they run.
func Parts() []Part {
	controls := []string{"control/ext4", "control/xfs", "control/btrfs"}
	return slices.Concat(
		onEachFileSystem("control", control, Holdfast),
		onEachFileSystem("first-start", firstStart, Holdfast, Etcd),
		onEachFileSystem("load", underLoad, Holdfast, Etcd),
		[]Part{{Name: "cluster", Needs: []string{Holdfast}, control: controls, run: cluster}},
		onEachFileSystem("outputs", outputs, Holdfast),
		onEachFileSystem("io-errors", ioErrors, Holdfast, Etcd),
		onEachFileSystem("filled-by-others", filledByOthers, Holdfast),
		[]Part{
			{Name: "small-volume/sole", Needs: []string{Holdfast}, run: smallVolume},
			{Name: "small-volume/cluster", Needs: []string{Holdfast}, run: smallVolumes},
		},
		packageParts(),
		restartParts(),
		[]Part{initPart()},
	)
}

func onEachFileSystem(name string, run func(*trial, string), servers ...string) (parts []Part) {
	for _, server := range servers {
		for _, fs := range fileSystems {
			p := Part{Name: name + "/" + fs, Needs: []string{server}, control: []string{"control/" + fs}}
			p.run = func(t *trial) { run(t, fs) }
			if server == Etcd {
				p.Name = "etcd/" + p.Name
			}
			parts = append(parts, p)
		}
	}
	return parts
}

// Select returns the parts whose names match, with the parts that they depend on.
func Select(pattern *regexp.Regexp) []Part {
	var names []string
	for _, p := range Parts() {
		if pattern.MatchString(p.Name) {
			names = append(append(names, p.Name), p.control...)
		}
	}
	named := func(p Part) bool { return slices.Contains(names, p.Name) }
	if slices.ContainsFunc(packageParts(), named) {
		for _, p := range packageParts() {
			names = append(names, p.Name)
		}
	}
	return slices.DeleteFunc(Parts(), func(p Part) bool { return !named(p) })
}

// Report is a line from the agent: the progress of a part, or its result.
type Report struct {
	Part     string
	Progress string `json:",omitempty"`
	Cuts     int    `json:",omitempty"` // power cuts after which the part has checked the drive
	Torn     int    `json:",omitempty"` // those cuts in which the drive stored a random part of its cache
	Note     string `json:",omitempty"`
	// Findings are wrong behavior of the server. Error is the reason why the part ended early.
	Findings []string `json:",omitempty"`
	Error    string   `json:",omitempty"`
}

// Failed reports whether a result fails the check. Findings about etcd are only a comparison.
func (r Report) Failed() bool {
	return r.Error != "" || len(r.Findings) > 0 && !strings.HasPrefix(r.Part, "etcd/")
}
