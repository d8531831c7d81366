package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestEnvReplacesItself(t *testing.T) {
	t.Parallel()
	needsHoldfastCommands(t)
	url := startCluster(t, 1).Members[0].ClientURL
	c := connect(t, url)
	for key, value := range map[string]string{
		"/app/db/": "", "/app/db/host-name": "a $b\n'c'", "/app/port": "80", "/shared/log.level": "", "/application/other": "x",
	} {
		must(c.Put(patient(t), key, value))(t)
	}
	const program = `sh -c 'read line; echo "$$|$line|$DB_HOST_NAME|$PORT|${LOG_LEVEL-unset}|$KEPT|$(env | grep -c OTHER)|"; exit 7'`
	j := startJob(t, t.TempDir(), `exec "$H" env /app /shared/ /none/ --allow-empty --override PORT -- `+program+` <<<input`, false,
		"HOLDFAST_ENDPOINTS="+url, "PORT=1", "KEPT=kept")
	j.exits(t, 7)
	j.prints(t, fmt.Sprintf("%d|input|a $b\n'c'|80||kept|0|", j.cmd.Process.Pid))
}

func TestChildrenAndThePassword(t *testing.T) {
	t.Parallel()
	needsHoldfastCommands(t)
	url, dir := startCluster(t, 1).Members[0].ClientURL, t.TempDir()
	must(connect(t, url).Put(patient(t), "/app/path", dir+":/usr/bin:/bin"))(t)
	must(0, os.WriteFile(filepath.Join(dir, "tool"), []byte(`#!/bin/sh
echo "$(env | grep -c hush) secrets"`), 0o700))(t)
	for command, want := range map[string]string{
		`env /app/ --override PATH -- tool`:                                                      "0 secrets",
		`env /app/ --override PATH --restart -- tool`:                                            "0 secrets",
		`register k v --check './tool >seen' -- sh -c 'until grep -s . seen; do sleep .1; done'`: "0 secrets",
		`register k v -- ./tool`:                                                                 "0 secrets",
		`register k v -- "$H" lock l -- ./tool`:                                                  "3 secrets",
		`register k v -- "$H" env /app/ --override PATH -- tool`:                                 "0 secrets",
	} {
		j := startJob(t, dir, `exec "$H" `+command, false, "HOLDFAST_ENDPOINTS="+url, "HOLDFAST_USER=u", "HOLDFAST_PASSWORD=hush",
			"ETCDCTL_USER=u:hush", "ETCDCTL_PASSWORD=hush")
		j.exits(t, 0)
		j.prints(t, want)
	}
}

func TestEnvLayersAndCase(t *testing.T) {
	t.Parallel()
	needsHoldfastCommands(t)
	url := startCluster(t, 1).Members[0].ClientURL
	c := connect(t, url)
	for key, value := range map[string]string{"/shared/log/level": "info", "/app/log/level": "debug", "/app/TF_VAR_region": "north"} {
		must(c.Put(patient(t), key, value))(t)
	}
	for args, want := range map[string]string{
		`/shared/ /app/ --override LOG_LEVEL`: "debug,north,,.",
		`/app/ /shared/ --override LOG_LEVEL`: "info,north,,.",
		`/app/ --keep-case`:                   ",,debug,north.",
	} {
		j := startJob(t, t.TempDir(), `"$H" env `+args+` -- sh -c 'echo "$LOG_LEVEL,$TF_VAR_REGION,$log_level,$TF_VAR_region."'`, false, "HOLDFAST_ENDPOINTS="+url)
		j.exits(t, 0)
		j.prints(t, want)
	}
}

func TestEnvRestartLeavesTheCommandRunning(t *testing.T) {
	t.Parallel()
	needsHoldfastCommands(t)
	m := startCluster(t, 1).Members[0]
	c := connect(t, m.ClientURL)
	must(c.Put(patient(t), "/app/x", "first"))(t)
	const program = `sh -c 'trap "echo reload $X" HUP; echo "start $X"; until [ $X = last ]; do sleep .1; done; exit 7'`
	j := startJob(t, t.TempDir(), `exec "$H" env /app/ --restart -- `+program, false, "HOLDFAST_ENDPOINTS="+m.ClientURL)
	j.prints(t, "start first")
	must(c.Put(patient(t), "/app/x", "first"))(t)
	for _, refused := range []struct{ key, value, reason string }{
		{"/app/ld_preload", "x", "--override LD_PRELOAD"},
		{"/app/binary", "\x00", "binary data"},
		{"/app/large", strings.Repeat("x", 1<<20), "for one variable"},
	} {
		if refused.key == "/app/large" && os.Getpagesize() != 4096 { // the limit for one variable is 32 pages
			continue
		}
		must(c.Put(patient(t), refused.key, refused.value))(t)
		j.prints(t, refused.reason)
		must(c.Delete(patient(t), refused.key))(t)
	}
	must(c.Delete(patient(t), "/app/x"))(t)
	j.prints(t, "has no keys")
	must(0, m.Kill())(t)
	j.prints(t, "retrying")
	must(0, j.cmd.Process.Signal(syscall.SIGHUP))(t)
	j.prints(t, "reload first")
	must(0, m.Restart(patient(t)))(t)
	must(c.Put(patient(t), "/app/x", "last"))(t)
	j.exits(t, 7)
	if out := j.out.String(); strings.Count(out, "start first") != 1 || strings.Count(out, "start last") != 1 {
		t.Errorf("want one restart:\n%s", out)
	}
}

// The root directory has only two programs and their libraries, as a minimal container image does.
func TestEnvRestartRefusesALargeValueWithoutAShell(t *testing.T) {
	t.Parallel()
	needsHoldfastCommands(t)
	if os.Geteuid() != 0 || os.Getpagesize() != 4096 {
		t.Skip("chroot needs root, and the limit for one variable is 32 pages")
	}
	url := startCluster(t, 1).Members[0].ClientURL
	c := connect(t, url)
	must(c.Put(patient(t), "/app/x", "1"))(t)
	const script = `cp "$H" holdfast; cp "$(command -v tail)" tail; cp --parents $(ldd holdfast tail | grep -o '/[^ ]*' | sort -u) .
mkdir -p dev proc/self; : >dev/null; ln -s /holdfast proc/self/exe; echo serving >text
PATH=$PATH:/usr/sbin; exec chroot . /holdfast env /app/ --restart -- /tail -f /text`
	j := startJob(t, t.TempDir(), script, false, "HOLDFAST_ENDPOINTS="+url)
	j.prints(t, "serving")
	must(c.Put(patient(t), "/app/x", strings.Repeat("x", 1<<20)))(t)
	j.prints(t, "the command keeps its variables")
}

// Each instance leaves a daemon that ignores SIGTERM, and holds a file lock.
func TestEnvRestartKillsEveryProcessFirst(t *testing.T) {
	t.Parallel()
	needsHoldfastCommands(t)
	url := startCluster(t, 1).Members[0].ClientURL
	c := connect(t, url)
	must(c.Put(patient(t), "/app/x", "0"))(t)
	const program = `sh -c 'exec 9>file; flock -n 9 || exit 9; setsid sh -c "trap \"\" TERM; echo alone $X; exec sleep 3600" & wait'`
	j := startJob(t, t.TempDir(), `exec "$H" env /app/ --restart --kill-after 0.5 -- `+program, false, "HOLDFAST_ENDPOINTS="+url)
	for i := range 3 {
		must(c.Put(patient(t), "/app/x", fmt.Sprint(i)))(t)
		j.prints(t, fmt.Sprint("alone ", i))
	}
}

func TestStartErrorsNameTheirCause(t *testing.T) {
	t.Parallel()
	needsHoldfastCommands(t)
	url, dir := startCluster(t, 1).Members[0].ClientURL, t.TempDir()
	must(connect(t, url).Put(patient(t), "/app/x", "1"))(t)
	run := func(script string, code int, cause string) {
		j := startJob(t, dir, script, false, "HOLDFAST_ENDPOINTS="+url)
		j.prints(t, cause)
		j.exits(t, code)
	}
	for _, c := range []struct {
		content, mode string
		code          int
		cause         string
	}{
		{`#!/no/shell\n`, "700", 127, `the interpreter in the line "#!/no/shell"`},
		{`#!/bin/sh\r\n`, "700", 127, "Windows line ends"},
		{`\177ELF\0\0`, "700", 126, "not a program for this system"},
		{`#!/bin/sh\n`, "600", 126, "chmod +x"},
		{`echo\n`, "700", 126, `doesn't begin with "#!"`},
	} {
		run(fmt.Sprintf(`printf '%s' >tool; chmod %s tool; "$H" env /app/ -- ./tool`, c.content, c.mode), c.code, c.cause)
	}
	for script, code := range map[string]int{
		`"$H" env /app/ --restart -- ./tool`: 126, `"$H" register k v -- ./tool`: 126, `"$H" lock l -- ./tool`: 126, `EDITOR=./tool "$H" edit /app/x`: 1,
		`"$H" watch k -- ./tool 2>&1 | head -n 1 >log & until grep -s . log; do sleep .1; done`: 0,
	} {
		run(script, code, `doesn't begin with "#!"`)
	}
}
