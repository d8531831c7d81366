//go:build linux

package guest

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-db/holdfast/test/guest/agent"
)

// silenceLimit ends a guest that hangs. The agent's own limits are shorter, unless the host is very busy.
const silenceLimit = 10 * time.Minute

// machine is the emulated computer. Its disks are files in dir, and keep their contents from one boot to the next.
type machine struct {
	dir           string
	kernel        string
	kernelVersion string
	cpu           time.Duration // of all boots
}

// disks are in the order in which the agent expects them.
var disks = []string{"root.img", "programs.img", "data.img", "log.img", "scratch.img"}

func newMachine(ctx context.Context, root, dir string, o options) (*machine, error) {
	system, err := debian(ctx)
	if err != nil {
		return nil, err
	}
	kernels, _ := filepath.Glob(filepath.Join(system, "kernel", "boot", "vmlinuz-*"))
	if len(kernels) != 1 {
		return nil, fmt.Errorf("the guest has no kernel; remove %s, and try again", system)
	}
	programs := filepath.Join(dir, "programs")
	if err := providePrograms(ctx, root, dir, programs, o); err != nil {
		return nil, err
	}
	if err := writeInitrd(ctx, filepath.Join(dir, "initrd"), filepath.Join(system, "kernel"), filepath.Join(programs, agent.Self)); err != nil {
		return nil, err
	}
	for _, words := range [][]string{
		{"cp", filepath.Join(system, "root.img"), "root.img"},
		{"mke2fs", "-q", "-t", "ext4", "-d", programs, "programs.img", "1G"},
		{"truncate", "--size=8G", "data.img", "log.img", "scratch.img"}, // sparse
	} {
		if _, err := execute(ctx, dir, words[0], words[1:]...); err != nil {
			return nil, err
		}
	}
	return &machine{dir: dir, kernel: kernels[0], kernelVersion: strings.TrimPrefix(filepath.Base(kernels[0]), "vmlinuz-")}, nil
}

// arguments returns qemu's arguments for a machine with one CPU and no network.
//
// With -icount, the guest's clock advances by a nanosecond per instruction, and by real time only while the guest is idle.
// The servers therefore keep their default timeouts, however busy the host is. The CPU model lacks SSE 4.2, because the
// emulated CRC instruction is slower than a table.
func (m *machine) arguments(parts []agent.Part, seed uint64, console string) []string {
	kernel := []string{
		"console=ttyS0 quiet panic=-1 no_timer_check tsc=reliable tsc_early_khz=1000000",
		"mitigations=off init_on_alloc=0 cryptomgr.notests nokaslr norandmaps", // for speed
		agent.SystemdArguments, agent.Arguments(parts, seed),
	}
	args := []string{
		"-accel", "tcg", "-icount", "shift=0", "-cpu", "qemu64,+rdrand", "-m", "2048", "-nodefaults", "-nic", "none", "-display", "none",
		"-no-reboot", "-serial", "file:" + console, "-serial", "stdio",
		"-kernel", m.kernel, "-initrd", "initrd", "-append", strings.Join(kernel, " "),
	}
	for _, disk := range disks {
		// The guest sees a drive with a cache. The write log decides what a flush has saved, so the host needn't sync.
		args = append(args, "-drive", "file="+disk+",format=raw,if=virtio,cache=unsafe,discard=unmap")
	}
	return args
}

// boot runs the guest until it ends by itself, and passes each of the agent's reports to receive.
func (m *machine) boot(ctx context.Context, parts []agent.Part, seed uint64, console string, receive func(agent.Report)) error {
	if err := os.MkdirAll(filepath.Dir(console), 0o755); err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silence := time.AfterFunc(silenceLimit, func() { cancel(fmt.Errorf("the guest was silent for %v", silenceLimit)) })
	defer silence.Stop()
	qemu := exec.CommandContext(ctx, "qemu-system-x86_64", m.arguments(parts, seed, console)...)
	qemu.Dir = m.dir
	qemu.Stderr = os.Stderr
	qemu.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	port, err := qemu.StdoutPipe()
	if err != nil {
		return err
	}
	if err := qemu.Start(); err != nil {
		return err
	}
	received := 0
	lines := bufio.NewScanner(port)
	lines.Buffer(nil, 16<<20)
	for lines.Scan() {
		var report agent.Report
		if err := json.Unmarshal(lines.Bytes(), &report); err != nil {
			cancel(fmt.Errorf("the agent sent %q: %w", lines.Text(), err))
			break
		}
		silence.Reset(silenceLimit)
		if report.Progress == "" {
			received++
		}
		receive(report)
	}
	err = qemu.Wait()
	m.cpu += qemu.ProcessState.UserTime() + qemu.ProcessState.SystemTime()
	if err == nil && received < len(parts) {
		err = errors.New("the guest ended early")
	}
	return errors.Join(context.Cause(ctx), err)
}
