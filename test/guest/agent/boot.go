//go:build linux

package agent

import (
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// The guest's disks, in the order in which the host attaches them.
const (
	rootDisk     = "/dev/vda"
	programsDisk = "/dev/vdb"
	dataDisk     = "/dev/vdc"
	logDisk      = "/dev/vdd" // the write log of dataDisk
	scratchDisk  = "/dev/vde" // the writes after a power cut
)

// Arguments returns the kernel arguments with which the agent runs the parts of one boot.
func Arguments(parts []Part, seed uint64) string {
	var names []string
	for _, p := range parts {
		names = append(names, p.Name)
	}
	return fmt.Sprintf("holdfast.parts=%s holdfast.seed=%d", strings.Join(names, ","), seed)
}

func parseArguments(text string) (parts []Part, seed uint64) {
	values := map[string]string{}
	for word := range strings.FieldsSeq(text) {
		name, value, _ := strings.Cut(word, "=")
		values[name] = value
	}
	names := strings.Split(values["holdfast.parts"], ",")
	seed, _ = strconv.ParseUint(values["holdfast.seed"], 10, 64)
	return slices.DeleteFunc(Parts(), func(p Part) bool { return !slices.Contains(names, p.Name) }), seed
}

// InGuest reports whether this process is the agent.
func InGuest() bool { return os.Args[0] == "/init" || os.Args[0] == programs+Self }

// Main runs the parts that the kernel's arguments name, and then ends the guest.
func Main() {
	first := os.Getpid() == 1
	if first {
		check(enterRoot())
	}
	arguments, err := os.ReadFile("/proc/cmdline")
	check(err)
	parts, seed := parseArguments(string(arguments))
	if len(parts) == 0 {
		log.Fatal("agent: the kernel's arguments name no part; run make guest")
	}
	if first && parts[0].Boot > 0 {
		check(startSystemd())
	}
	if first {
		check(prepareWithoutSystemd())
	}
	debug.SetGCPercent(800) // collections are slow under emulation
	port, err := os.OpenFile("/dev/ttyS1", os.O_WRONLY|unix.O_NOCTTY, 0)
	check(err)
	for _, p := range parts {
		perform(p, seed, func(r Report) { check(json.NewEncoder(port).Encode(r)) })
	}
	check(port.Close()) // waits for the output
	if first {
		check(unix.Reboot(unix.LINUX_REBOOT_CMD_RESTART))
	}
	check(exec.Command("systemctl", "reboot").Run())
}

// check ends the agent after an error. The kernel or systemd then ends the guest, and the host shows the console.
func check(err error) {
	if err != nil {
		log.Fatal("agent: ", err)
	}
}

// enterRoot loads the kernel's modules from the initial file system, and replaces that file system with Debian's.
func enterRoot() error {
	modules, _ := filepath.Glob("/*.ko") // the names sort by dependency
	for _, name := range modules {
		image, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		if err := unix.InitModule(image, ""); err != nil {
			return fmt.Errorf("load %s: %w", name, err)
		}
	}
	return errors.Join(
		mount("dev", "/dev", "devtmpfs", 0),
		mount(rootDisk, "/debian", "ext4", 0),
		os.Chdir("/debian"),
		mount(".", "/", "", unix.MS_MOVE),
		unix.Chroot("."),
		mount("dev", "/dev", "devtmpfs", 0),
		mount("proc", "/proc", "proc", 0),
		mount("sys", "/sys", "sysfs", 0),
		mount(programsDisk, programs, "ext4", unix.MS_RDONLY),
		os.Setenv("PATH", "/usr/sbin:/usr/bin"),
	)
}

func mount(source, dir, fs string, flags uintptr) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	if err := unix.Mount(source, dir, fs, flags, ""); err != nil {
		return fmt.Errorf("mount %s on %s: %w", source, dir, err)
	}
	return nil
}

// prepareWithoutSystemd mounts /tmp, and starts the loopback interface.
func prepareWithoutSystemd() error {
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0)
	if err != nil {
		return err
	}
	defer unix.Close(socket)
	request, err := unix.NewIfreq("lo")
	if err != nil {
		return err
	}
	request.SetUint16(unix.IFF_UP)
	return errors.Join(unix.IoctlIfreq(socket, unix.SIOCSIFFLAGS, request), mount("tmp", "/tmp", "tmpfs", 0))
}

// startSystemd replaces this process with systemd, which starts the agent again as a service.
func startSystemd() error {
	for name, text := range machineFiles {
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			return err
		}
	}
	return unix.Exec("/lib/systemd/systemd", []string{"/sbin/init"}, nil)
}
