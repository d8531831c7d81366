package lab

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/holdfast-db/holdfast/internal/testbed/checkout"
	"github.com/holdfast-db/holdfast/sim/laboratory/rebuild"
)

// This file finds the place of an error in a student's Go code.

// The number of positions in a Result's stack. A short lab's functions are called from deep within Holdfast.
const framesMax, wholeFramesMax = 4, 30

func (b *Build) stack(trace string) (places []string) {
	for line := range strings.SplitSeq(trace, "\n") {
		if place, _ := b.locate(line); place != "" {
			places = append(places, place)
		}
	}
	if b.Lab.Stages == nil {
		return places[:min(len(places), framesMax)]
	}
	places = slices.Compact(places) // a recursion
	if len(places) > wholeFramesMax {
		places = slices.Delete(places, wholeFramesMax/2, len(places)-wholeFramesMax/2)
	}
	return places
}

// aborted describes a process that ended without a result.
func (b *Build) aborted(c Check, a *rebuild.Aborted) Result {
	r := Result{Name: c.Name, Verdict: Exited, Reason: a.Reason}
	if a.Limit {
		r.Verdict = Limit
	}
	stacks, output := a.Stacks, a.Output
	if before, rest, found := strings.Cut(output, exitMark); found && stacks == "" {
		var after string
		stacks, after, _ = strings.Cut(rest, exitMark)
		output = before + after
	}
	if method := outermostCall(stacks); method != "" && b.Lab.Stages != nil {
		r.Reason += "; the call was " + method
	}
	r.Stack, r.Output = b.stack(stacks), lastLines(output)
	return r
}

// studentFunction matches a stack's line with a function of a lab with stages.
var studentFunction = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(checkout.ModulePath) + `/(?:\S+/)?my\w+\.(\S+)\(`)
})

// outermostCall returns the student's function that the grader had called, or "".
func outermostCall(stacks string) string {
	for goroutine := range strings.SplitSeq(stacks, "\n\n") {
		if calls := studentFunction().FindAllStringSubmatch(goroutine, -1); calls != nil {
			return strings.NewReplacer("(*", "", ")", "").Replace(calls[len(calls)-1][1])
		}
	}
	return ""
}

// exitMark surrounds the stack that exitHelper prints.
const exitMark = "\n--- the stack at the exit ---\n"

// exitHelper is a file of the student's package. Its positions are outside that package, so no stack shows them.
const exitHelper = `//line /exit.go:1
package %s

import (
	osOfLab "os"
	debugOfLab "runtime/debug"
)

func exitOfLab[F any](exit F) F {
	osOfLab.Stderr.WriteString(%[2]q + string(debugOfLab.Stack()) + %[2]q)
	return exit
}
`

var exitFunctions = []string{"os.Exit", "log.Fatal", "log.Fatalf", "log.Fatalln"}

// traceExits makes a package print its stack before it ends the process, because Go prints none. No line moves.
func (l *Lab) traceExits(files map[string][]byte) {
	traced := false
	for name, code := range files {
		for _, call := range slices.Backward(exitCalls(code)) {
			code = slices.Concat(code[:call[0]], []byte("exitOfLab("), code[call[0]:call[1]], []byte(")"), code[call[1]:])
			traced = true
		}
		files[name] = code
	}
	if traced {
		files[l.Package+"/exit_of_lab.go"] = fmt.Appendf(nil, exitHelper, l.Package, exitMark)
	}
}

// exitCalls returns the offsets of the first byte of each called exit function, and of the byte after its name.
func exitCalls(code []byte) (calls [][2]int) {
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, "", code, parser.SkipObjectResolution)
	if err != nil {
		return nil // the compiler reports the error
	}
	for node := range ast.Preorder(file) {
		statement, ok := node.(*ast.ExprStmt)
		if !ok {
			continue
		}
		if call, ok := statement.X.(*ast.CallExpr); ok {
			from, to := positions.Position(call.Fun.Pos()).Offset, positions.Position(call.Fun.End()).Offset
			if slices.Contains(exitFunctions, string(code[from:to])) {
				calls = append(calls, [2]int{from, to})
			}
		}
	}
	return calls
}
