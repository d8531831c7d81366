package course

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/course/internal/explore"
	"github.com/holdfast-db/holdfast/course/internal/lab"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/sim"
)

func TestServiceInPython(t *testing.T) {
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip(err)
	}
	solution := fileWith(t, "internal/lab/testdata/pythonservice/service.py")
	t.Chdir(t.TempDir())
	labProgram.Expect(t, "lab start service --language python", 0, "service.py")
	writeLabFile(t, "my-service/service.py", solution)
	labProgram.Expect(t, "lab trace my-service one-client", 0, "c1 begins", "n1 applies entry", "one-client passed")

	writeLabFile(t, "my-service/service.py", strings.Replace(solution, `if r["number"] > s["number"]:`, "if print('my', 'note') is None:", 1))
	const twice = "ran twice"
	labProgram.Expect(t, "lab grade my-service --stage retries --junit a.xml", cli.ExitNo, twice, "The steps that matter", "lab explore my-service lost-messages", "score: 0 of 100")
	labProgram.Expect(t, "lab trace my-service lost-messages", cli.ExitNo, twice, "misses", "printed: my note")
	fileWith(t, "a.xml", twice, `name="service.expiry"`)
	a := servedRun(t, "lost-messages")
	if last := a.Film.Notes[len(a.Film.Notes)-1]; !strings.Contains(a.Summary, twice) || last.Kind != sim.NoteFailure ||
		!slices.ContainsFunc(last.Highlights, func(h string) bool { return strings.HasPrefix(h, "entry ") }) {
		t.Errorf("the explorer shows %q, and ends with %+v", a.Summary, last)
	}

	labProgram.Expect(t, "lab start raft", 0)
	labProgram.Expect(t, "lab grade my-service --raft my-raft", cli.ExitUsage, "is in Go")
	labProgram.Expect(t, "lab grade my-service --raft my-service", cli.ExitUsage, "name a workspace of the lab raft")
	labProgram.Expect(t, "lab trace my-service one-client --raft absent", cli.ExitUsage, "does not exist")
	labProgram.Expect(t, "lab grade my-raft --raft my-raft", cli.ExitUsage, "omit --raft")
}

func servedRun(t *testing.T, check string) (a explore.Answer) {
	ctx, cancel := context.WithCancel(t.Context())
	out, in := io.Pipe()
	root, ended := labProgram.Root(), make(chan struct{})
	root.SetOut(in)
	root.SetArgs([]string{"lab", "explore", "my-service", check, "--open=false", "--listen", "127.0.0.1:0"})
	go func() { in.CloseWithError(root.ExecuteContext(ctx)); close(ended) }()
	defer func() { cancel(); out.Close(); <-ended }()
	address, _ := bufio.NewReader(out).ReadString('#')
	response, err := http.Post(strings.TrimSuffix(address, "#")+"api/play", "application/json", strings.NewReader(`{"seed":1}`))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if err := json.NewDecoder(response.Body).Decode(&a); err != nil {
		t.Fatal(err)
	}
	return a
}

func TestServiceInGo(t *testing.T) {
	if !*allLabs {
		t.Skip("compiles the simulator; run make labs")
	}
	solution := fileWith(t, "internal/lab/testdata/sessions/lab_service.go")
	own := fileWith(t, "internal/lab/testdata/otherraft/lab_raft.go")
	t.Chdir(t.TempDir())
	labProgram.Expect(t, "lab start service", 0, "lab_service.go")
	if out, err := exec.Command("go", "build", "-C", "my-service", "./...").CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	labProgram.Expect(t, "lab grade my-service", cli.ExitNo, "not written yet: NewMachine", "score: 0 of 100")
	file := "my-service/" + lab.Service.File()
	writeLabFile(t, file, strings.Replace(solution, "func NewClient(", "func Connect(", 1))
	labProgram.Expect(t, "lab grade my-service", cli.ExitData, "lacks the function NewClient")

	writeLabFile(t, file, solution)
	labProgram.Expect(t, "lab start raft", 0)
	labProgram.Expect(t, "lab grade my-service --raft my-raft --stage requests", cli.ExitNo, "not written yet: Start", "lab_raft.go:")
	writeLabFile(t, "my-raft/"+lab.Raft.File(), own)
	labProgram.Expect(t, "lab grade my-service --raft my-raft", 0, "score: 100 of 100")
}
