package course

import (
	"bufio"
	"context"
	"encoding/xml"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/course/internal/lab"
	"github.com/holdfast-db/holdfast/course/internal/lab/store"
	"github.com/holdfast-db/holdfast/internal/cli"
)

func fileWith(t *testing.T, name string, parts ...string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	for _, part := range parts {
		if !strings.Contains(string(text), part) {
			t.Errorf("%s lacks %q", name, part)
		}
	}
	return string(text)
}

func TestStoreInPython(t *testing.T) {
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip(err)
	}
	solution := fileWith(t, "internal/lab/testdata/pythonstore/store.py")
	t.Chdir(t.TempDir())
	labProgram.Expect(t, "lab start store --language python", 0, "store.py")
	writeLabFile(t, "my-store/store.py", strings.Replace(solution, "self.root.sync()", "print('no', 'sync')", 1))
	const lost = "the lost write"
	labProgram.Expect(t, "lab grade my-store --stage log --pictures out --junit a.xml --gradescope a.json", cli.ExitNo, lost, "lab explore my-store restarts", "score: 0 of 100",
		"1 of 8 checks did not pass, and 7 did not run")
	labProgram.Expect(t, "lab trace my-store restarts", cli.ExitNo, lost, "printed: no sync")
	fileWith(t, "a.xml", lost, `name="store.bad-disks"`)
	fileWith(t, "a.json", lost, "log: power-cuts (not run)")
	if served := servedPicture(t, "restarts"); served+pictureMark != fileWith(t, "out/restarts.svg", lost) {
		t.Errorf("explore serves another picture: %s", served)
	}

	writeLabFile(t, "my-store/store.py", solution)
	labProgram.Expect(t, "lab grade my-store --check restarts --pictures out", 0, "passed")
	if _, err := os.Stat("out/restarts.svg"); err == nil {
		t.Error("the picture of a fixed failure remains")
	}
	p := gradeLab(t, 0, "my-store", "--check", "latency", "--pictures", "out").Checks[0].Plot
	if ratio := p.Engine[0] / p.WAL[0]; ratio < 1.5 || ratio > 3 {
		t.Errorf("two syncs take %.1f times as long as the WAL's one sync", ratio)
	}
	fileWith(t, "out/latency.svg", "your engine")
	if s := p.Slowest; s.Millis < p.Engine[0] || s.Sequence[0].Kind != store.RowCall || s.Sequence[len(s.Sequence)-1].Kind != store.RowResult {
		t.Errorf("the slowest commit is faster than the mean, or is not one whole call: %+v", s)
	}
	labProgram.Expect(t, "lab trace my-store latency", 0, "The slowest commit took", "acknowledged: write")
	writeLabFile(t, "out/sizes.svg", "my drawing")
	labProgram.Expect(t, "lab grade my-store --pictures out", cli.ExitUsage, "not an earlier picture")
	writeLabFile(t, "my-store/protocol.json", `{"lab": "vote", "run": ["x"]}`)
	labProgram.Expect(t, "lab grade my-store", cli.ExitUsage, `"raft" or "store"`)
}

func servedPicture(t *testing.T, check string) string {
	ctx, cancel := context.WithCancel(t.Context())
	out, in := io.Pipe()
	root, ended := labProgram.Root(), make(chan struct{})
	root.SetOut(in)
	root.SetArgs([]string{"lab", "explore", "my-store", check, "--open=false", "--listen", "127.0.0.1:0"})
	go func() { in.CloseWithError(root.ExecuteContext(ctx)); close(ended) }()
	defer func() { cancel(); out.Close(); <-ended }()
	address, _ := bufio.NewReader(out).ReadString('\n')
	response, err := http.Get(strings.TrimSpace(address))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	svg, _ := io.ReadAll(response.Body)
	return string(svg)
}

func TestPictureKeepsTextAsText(t *testing.T) {
	const markup = `</text><script>&"`
	svg, _ := pictureOf(lab.Result{Reason: markup, Sequence: []store.Row{{Kind: store.RowDisk, Text: markup, Note: markup, File: markup}}})
	if err := xml.Unmarshal(svg, new(struct{})); err != nil || strings.Contains(string(svg), "<script") {
		t.Errorf("%v\n%s", err, svg)
	}
}

func TestStoreInGo(t *testing.T) {
	if !*allLabs {
		t.Skip("compiles the simulator; run make labs")
	}
	solution := fileWith(t, "internal/lab/testdata/logstore/lab_store.go")
	t.Chdir(t.TempDir())
	labProgram.Expect(t, "lab start store", 0, "lab_store.go")
	if out, err := exec.Command("go", "build", "-C", "my-store", "./...").CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	labProgram.Expect(t, "lab grade my-store", cli.ExitNo, "not written yet: Open", "score: 0 of 100")
	for _, c := range []struct {
		old, new, want string
		code           int
	}{
		{"func Open(", "func Begin(", "has no function Open", cli.ExitData},
		{`"sort"`, `"github.com/holdfast-db/holdfast/wal"`, "doesn't allow the import", cli.ExitData},
		{"s.apply(body)", "s.apply(body[:1<<30])", "lab_store.go:", cli.ExitNo},
	} {
		writeLabFile(t, "my-store/"+lab.Store.File(), strings.Replace(solution, c.old, c.new, 1))
		labProgram.Expect(t, "lab grade my-store --stage log", c.code, c.want)
	}
}
