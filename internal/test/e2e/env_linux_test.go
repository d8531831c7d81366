package e2e

import (
	"fmt"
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
