package course

import (
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/pflag"

	"github.com/holdfast-db/holdfast/course/internal/lab"
	"github.com/holdfast-db/holdfast/internal/disk/durable"
)

// reportFiles are the files in which "holdfast lab grade" writes a grade for other programs. Students read these
// reports, so the reports omit the commands and scenarios that would reveal a secret --seed.
type reportFiles struct{ junit, gradescope string }

func (f *reportFiles) addFlags(fs *pflag.FlagSet) {
	fs.StringVar(&f.junit, "junit", "", "also write the grade to `FILE` as JUnit XML")
	fs.StringVar(&f.gradescope, "gradescope", "", "also write the grade to `FILE` as Gradescope's results.json")
}

// killed is the reason in every report but the last. A reader sees that reason only if the grader had no chance to give another.
const killed = "grading did not finish: the grader is still running, or was killed; check the time and memory limits of its container"

// begin writes reports without a check, so that no failure can leave an invalid file or an earlier submission's grade.
func (f *reportFiles) begin() error {
	if err := errors.Join(checkReplaceable("--junit", f.junit), checkReplaceable("--gradescope", f.gradescope)); err != nil {
		return err
	}
	if err := f.withoutStreams().write(nil, withoutLab(killed)); err != nil {
		return err
	}
	junit, _ := os.Stat(f.junit) // SameFile reports false for a file that was not named
	if gradescope, _ := os.Stat(f.gradescope); os.SameFile(junit, gradescope) {
		return errors.New("--junit and --gradescope name the same file; name two files")
	}
	return nil
}

func withoutLab(reason string) *lab.Report {
	return &lab.Report{Lab: "lab", MaxScore: lab.FullMarks, Unfinished: reason}
}

// refuse reports why grading can't begin, and returns that error.
func (f *reportFiles) refuse(err error) error {
	return errors.Join(err, f.write(nil, withoutLab("No check was run. Compare the names of the submitted files with the handout.\n"+err.Error())))
}

// update writes the grade so far.
func (f *reportFiles) update(l *lab.Lab, r *lab.Report) {
	r.Unfinished = killed
	_ = f.withoutStreams().write(l, r) // the last write reports an error that lasts
}

// withoutStreams omits pipes and devices, which receive only the last report.
func (f *reportFiles) withoutStreams() *reportFiles {
	files := *f
	for _, name := range []*string{&files.junit, &files.gradescope} {
		if isStream(*name) {
			*name = ""
		}
	}
	return &files
}

func isStream(name string) bool {
	info, err := os.Stat(name)
	stdout, _ := os.Stdout.Stat() // /dev/stdout may lead to a regular file
	return err == nil && (!info.Mode().IsRegular() && !info.IsDir() || os.SameFile(info, stdout))
}

// reportStart matches the beginning of a report of either kind.
var reportStart = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^\s*(<\?xml[^>]*>\s*<testsuite|\{\s*"score":|$)`) })

// checkReplaceable refuses an existing file that is no report, because a mistyped name may be that of a student's code.
func checkReplaceable(flag, name string) error {
	if info, err := os.Stat(name); err != nil || !info.Mode().IsRegular() {
		return nil // writeReport reports an unusable name
	}
	if text, err := os.ReadFile(name); err != nil || !reportStart().Match(text) {
		return fmt.Errorf("%s: %s exists and is not an earlier report; name another file, or delete that file", flag, name)
	}
	return nil
}

// write replaces the reports. l is nil if the lab is unknown.
func (f *reportFiles) write(l *lab.Lab, r *lab.Report) error {
	if *f == (reportFiles{}) {
		return nil
	}
	junit, xmlErr := xml.MarshalIndent(junitOf(l, r), "", "  ")
	gradescope, jsonErr := json.MarshalIndent(gradescopeOf(l, r), "", "  ")
	if err := errors.Join(xmlErr, jsonErr); err != nil {
		return err
	}
	return errors.Join(
		writeReport("--junit", f.junit, fmt.Appendf(nil, "%s%s\n", xml.Header, junit)),
		writeReport("--gradescope", f.gradescope, append(gradescope, '\n')))
}

func writeReport(flag, name string, data []byte) error {
	if name == "" {
		return nil
	}
	if err := replaceFile(name, data); err != nil {
		return fmt.Errorf("%s: %w; name a writable file in an existing directory", flag, err)
	}
	return nil
}

// replaceFile renames a new file over the old file, so that a kill leaves one of the two. It writes in place only where
// that is impossible: to a stream, in a read-only directory, or to a file that is mounted into a container.
func replaceFile(name string, data []byte) error {
	old, err := os.Stat(name)
	if isStream(name) {
		return durable.WriteFile(name, data, 0o666)
	}
	mode := os.FileMode(0o666)
	if err == nil {
		mode = old.Mode().Perm()
	}
	if target, err := filepath.EvalSymlinks(name); err == nil {
		name = target
	}
	next := fmt.Sprintf("%s.%d.tmp", name, os.Getpid())
	if f, err := os.OpenFile(next, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode); err == nil {
		defer os.Remove(next)
		_, err = f.Write(data)
		err = errors.Join(err, durable.Sync(f), f.Close())
		if err != nil {
			return err
		}
		err = durable.Rename(next, name)
		if !errors.As(err, new(*os.LinkError)) { // the rename itself has succeeded
			return err
		}
	}
	return durable.WriteFile(name, data, mode)
}

// allResults has a result for each check of the lab, because a check that was not run lowers the score too.
func allResults(l *lab.Lab, r *lab.Report) (results []lab.Result) {
	if l == nil {
		return nil
	}
	for _, c := range l.Checks() {
		result := lab.Result{Name: c.Name, Stage: c.Stage, Verdict: lab.Skipped, Reason: "the check was not run"}
		if i := slices.IndexFunc(r.Checks, func(r lab.Result) bool { return r.Name == c.Name }); i >= 0 {
			result = r.Checks[i]
		}
		results = append(results, result)
	}
	return results
}

func failureText(r *lab.Result) string {
	var text strings.Builder
	describeStageFailure(&text, r)
	return strings.TrimSpace(text.String())
}

type junitSuites struct {
	XMLName xml.Name      `xml:"testsuites"`
	Suites  []*junitSuite `xml:"testsuite"`
}

type junitSuite struct {
	Name       string          `xml:"name,attr"`
	Tests      int             `xml:"tests,attr"`
	Failures   int             `xml:"failures,attr"`
	Errors     int             `xml:"errors,attr"`
	Skipped    int             `xml:"skipped,attr"`
	Properties []junitProperty `xml:"properties>property"`
	Cases      []junitCase     `xml:"testcase"`
}

type junitProperty struct {
	Name  string `xml:"name,attr"`
	Value int    `xml:"value,attr"`
}

type junitCase struct {
	Name    string        `xml:"name,attr"`
	Class   string        `xml:"classname,attr"`
	Failure *junitProblem `xml:"failure"`
	Error   *junitProblem `xml:"error"`
	Skipped *junitProblem `xml:"skipped"`
}

type junitProblem struct {
	Message string `xml:"message,attr"`
	Type    string `xml:"type,attr,omitempty"`
	Text    string `xml:",chardata"`
}

// junitOf returns one suite for each stage, or else one suite for the lab.
func junitOf(l *lab.Lab, r *lab.Report) (all junitSuites) {
	byStage := map[string]*junitSuite{}
	addSuite := func(stage, name string, score, maxScore int) {
		byStage[stage] = &junitSuite{Name: name, Properties: []junitProperty{{"score", score}, {"max_score", maxScore}}}
		all.Suites = append(all.Suites, byStage[stage])
	}
	if r.Stages == nil || r.CompileErrors != "" {
		addSuite("", r.Lab, r.Score, r.MaxScore)
	}
	if r.CompileErrors != "" {
		s := byStage[""]
		s.Tests, s.Errors = 1, 1
		s.Cases = []junitCase{{Name: "compile", Class: s.Name, Error: &junitProblem{Message: "the code does not compile or start", Text: r.CompileErrors}}}
		return all
	}
	for _, s := range r.Stages {
		addSuite(s.Name, r.Lab+"."+s.Name, s.Score, s.MaxScore)
	}
	for _, result := range allResults(l, r) {
		byStage[result.Stage].add(&result)
	}
	if r.Unfinished != "" { // a CI system would take skipped cases alone for a success
		s := all.Suites[0]
		s.Tests, s.Errors = s.Tests+1, 1
		s.Cases = append(s.Cases, junitCase{Name: "grading", Class: s.Name, Error: &junitProblem{Message: r.Unfinished}})
	}
	return all
}

func (s *junitSuite) add(r *lab.Result) {
	c := junitCase{Name: r.Name, Class: s.Name}
	switch r.Verdict {
	case lab.Passed:
	case lab.Skipped:
		s.Skipped++
		c.Skipped = &junitProblem{Message: r.Reason}
	default:
		s.Failures++
		c.Failure = &junitProblem{Message: r.Reason, Type: r.Verdict, Text: failureText(r)}
	}
	s.Tests, s.Cases = s.Tests+1, append(s.Cases, c)
}

// gradescopeResults has one score and no points for single checks, because an unsafe check cancels the points of others.
type gradescopeResults struct {
	Score        int              `json:"score"`
	Output       string           `json:"output"`
	OutputFormat string           `json:"output_format"`
	TestFormat   string           `json:"test_output_format"`
	Tests        []gradescopeTest `json:"tests,omitempty"`
}

type gradescopeTest struct {
	Name   string `json:"name"`
	Status string `json:"status"`
	Output string `json:"output,omitempty"`
}

func gradescopeOf(l *lab.Lab, r *lab.Report) gradescopeResults {
	// The format "text" keeps a submission's output from being rendered as HTML.
	g := gradescopeResults{Score: r.Score, OutputFormat: "text", TestFormat: "text"}
	if r.CompileErrors != "" {
		g.Output = "The code does not compile or start:\n" + r.CompileErrors
		return g
	}
	g.Output = r.Unfinished
	if l != nil {
		g.Output = labGrade{Report: r}.scores() + r.Unfinished
	}
	for _, result := range allResults(l, r) {
		test := gradescopeTest{Name: result.Name, Status: "passed", Output: result.Reason}
		if result.Stage != "" {
			test.Name = result.Stage + ": " + result.Name
		}
		if result.Verdict != lab.Passed {
			test.Status, test.Output = "failed", failureText(&result)
		}
		if result.Verdict == lab.Skipped { // Gradescope has no status for such a test
			test.Name += " (not run)"
		}
		g.Tests = append(g.Tests, test)
	}
	return g
}
