package e2e

import (
	"fmt"
	"os"
	"path/filepath"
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
		`env /app/ --override PATH -- tool`:                      "0 secrets",
		`register k v -- ./tool`:                                 "0 secrets",
		`register k v -- "$H" lock l -- ./tool`:                  "3 secrets",
		`register k v -- "$H" env /app/ --override PATH -- tool`: "0 secrets",
	} {
		j := startJob(t, dir, `exec "$H" `+command, false, "HOLDFAST_ENDPOINTS="+url, "HOLDFAST_USER=u", "HOLDFAST_PASSWORD=hush",
			"ETCDCTL_USER=u:hush", "ETCDCTL_PASSWORD=hush")
		j.exits(t, 0)
		j.prints(t, want)
	}
}
