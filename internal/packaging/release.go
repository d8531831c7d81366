package main

import (
	"debug/buildinfo"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/packaging/manual"
)

// docDir is the folder in which the Linux packages install the manual. The alert rules and the units name this folder
// too.
const docDir = "/usr/share/doc/holdfast"

// release holds the files and the metadata of one platform's packages.
type release struct {
	version string // without the v: 1.2.0, 1.3.0-rc.1
	system  string
	arch    string
	time    time.Time // of all files
	info    *debug.BuildInfo
	files   []file
	scripts string // the folder with those that run at an installation
}

// file is a file of the packages.
type file struct {
	installed string // where a package puts it
	archived  string // where it lies in the .tar.gz
	content   []byte
	mode      os.FileMode
	settings  bool   // an upgrade keeps what people changed in it
	format    string // the only package that has it, "" for all
}

func newRelease(source, binary, version, system, arch string, texts []file) (*release, error) {
	info, err := buildinfo.ReadFile(binary)
	if err != nil {
		return nil, err
	}
	r := &release{version: version, system: system, arch: arch, info: info, scripts: filepath.Join(source, "deploy", "package")}
	if r.time, err = timeOf(info); err != nil {
		return nil, err
	}
	for _, f := range []struct {
		from string
		file
	}{
		{binary, file{installed: "/usr/bin/holdfast", archived: "holdfast", mode: 0o755}},
		{filepath.Join(r.scripts, "holdfast.service"), file{installed: "/usr/lib/systemd/system/holdfast.service", archived: "holdfast.service", mode: 0o644}},
		{filepath.Join(r.scripts, "holdfast-archive.service"), file{installed: "/usr/lib/systemd/system/holdfast-archive.service", archived: "holdfast-archive.service", mode: 0o644}},
		{filepath.Join(r.scripts, "stop-order.conf"), file{installed: "/usr/lib/systemd/system/holdfast.service.d/00-stop-order.conf", mode: 0o644}},
		{filepath.Join(r.scripts, "holdfast.yaml"), file{installed: "/etc/holdfast/holdfast.yaml", archived: "holdfast.yaml", mode: 0o644, settings: true}},
	} {
		if f.content, err = os.ReadFile(f.from); err != nil {
			return nil, err
		}
		r.files = append(r.files, f.file)
	}
	licenses, err := licensesOf(source, info)
	if err != nil {
		return nil, err
	}
	parts, err := componentsOf(r)
	if err != nil {
		return nil, err
	}
	r.files = append(r.files,
		file{installed: docDir + "/copyright", archived: "LICENSES", content: licenses, mode: 0o644},
		file{installed: docDir + "/holdfast.cdx.json", archived: "holdfast.cdx.json", content: parts, mode: 0o644})
	r.files = forSystem(system, append(r.files, texts...))
	return r, r.addManual(source)
}

// addManual adds the whole manual on every system, because its pages link the files for Linux too.
func (r *release) addManual(source string) error {
	files, err := manual.Collect(source)
	for _, f := range files {
		r.files = append(r.files, file{installed: docDir + "/" + f.Path, archived: f.Path, content: f.Content, mode: f.Mode})
	}
	return err
}

// forSystem drops the files that a system has no use for, and gives the binary the name that the system needs.
func forSystem(system string, files []file) (kept []file) {
	for _, f := range files {
		forService := strings.HasSuffix(f.archived, ".service") || f.settings // the settings name paths of Linux
		forUnix := strings.HasPrefix(f.archived, "man/") || strings.HasPrefix(f.archived, "completions/")
		if system != "linux" && forService || system == "windows" && forUnix {
			continue
		}
		if system == "windows" && f.archived == "holdfast" {
			f.archived += ".exe"
		}
		kept = append(kept, f)
	}
	return kept
}

// timeOf is SOURCE_DATE_EPOCH, or else the commit's time.
func timeOf(info *debug.BuildInfo) (time.Time, error) {
	if text := os.Getenv("SOURCE_DATE_EPOCH"); text != "" {
		seconds, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			return time.Time{}, fmt.Errorf("SOURCE_DATE_EPOCH must be in seconds (set to %q)", text)
		}
		return time.Unix(seconds, 0).UTC(), nil
	}
	text := setting(info, "vcs.time")
	if text == "" {
		return time.Time{}, fmt.Errorf("the binary has no VCS revision; check that git is installed")
	}
	return time.Parse(time.RFC3339, text)
}

// setting returns a setting with which a binary was built.
func setting(info *debug.BuildInfo, key string) string {
	for _, s := range info.Settings {
		if s.Key == key {
			return s.Value
		}
	}
	return ""
}

// write writes the archive, the packages, and the list of modules beside them.
func (r *release) write(dir string) error {
	archive, suffix := r.writeArchive, ".tar.gz"
	if r.system == "windows" {
		archive, suffix = r.writeZip, ".zip"
	}
	if err := archive(filepath.Join(dir, r.name()+suffix)); err != nil {
		return err
	}
	for _, format := range map[string][]string{"linux": {"deb", "rpm"}}[r.system] {
		if err := r.writePackage(dir, format); err != nil {
			return fmt.Errorf("%s for %s: %w", format, r.arch, err)
		}
	}
	for _, f := range r.files {
		if f.archived == "holdfast.cdx.json" {
			return os.WriteFile(filepath.Join(dir, r.name()+".cdx.json"), f.content, 0o644)
		}
	}
	return nil
}

// name is the common beginning of names that this program chooses.
func (r *release) name() string { return fmt.Sprintf("holdfast-%s-%s-%s", r.version, r.system, r.arch) }
