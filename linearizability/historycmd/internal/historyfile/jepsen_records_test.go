package historyfile

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	lin "github.com/holdfast-db/holdfast/linearizability"
)

// spelledLog is the history that each of the spellings must give.
const spelledLog = `0 :invoke :write ["k" "a\"é😀"]|1 :invoke :cas [7 [nil 9007199254740993]]|1 :fail :cas [7 [nil 9007199254740993]]|` +
	`0 :info :write ["k" "a\"é😀"] "timeout"`

var spellings = map[string]struct {
	format Format
	text   string
}{
	"history.edn": {JepsenEDN, `{:index 0, :time 5, :type :invoke, :process 0, :f :write, :value ["k" "a\"é😀"]}
{:index 1, :time 6, :type :invoke, :process 1, :f :cas, :value [7 [nil 9007199254740993]]}
{:index 2, :time 7, :type :fail, :process 1, :f :cas, :value [7 [nil 9007199254740993]], :error nil}
{:index 3, :time 8, :type :info, :process 0, :f :write, :value ["k" "a\"é😀"], :error "timeout"}
{:index 4, :type :info, :process :nemesis, :f :start, :value [#{"n1"} #object[java.lang.Object 0x1f "]"] #"\d\"" 1/2 ##Inf \] \" #:a{:b 1} #'a/b]}`},
	"a list of records": {JepsenEDN, `(#jepsen.history.Op{:index -1 :type :invoke :process 0 :f :write :value ("k" "a\"\u00e9\ud83d\ude00")} ; a comment ]
{:index -1 :type :invoke :process 1 :f :cas :value [7N [nil #_ 3 9007199254740993]]}
{:type :fail :process 1 :f :cas}
{:type :info :process 0 :f :write :value "timeout"}
#_{:type :invoke :process 5 :f :write :value 1})`},
	"a JSON array on one line": {JepsenJSON, `[{"type":"invoke","process":0,"f":"write","value":["k","a\"é😀"]},` +
		`{"type":"invoke","process":1,"f":"cas","value":[7,[null,9007199254740993]]},{"type":"fail","process":1,"f":"cas","error":null},` +
		`{"type":"info","process":"nemesis","f":"kill"},{"type":"info","process":0,"f":"write","value":["k","a\"é😀"],"error":"timeout"}]`},
	"JSON lines with a key field": {JepsenJSON, `{"type":":invoke","process":0,"f":":write","key":"k","value":"a\"é😀"}
{"type":"invoke","process":1,"f":"cas","key":7,"value":[null,9007199254740993]}
{"type":"fail","process":1,"f":"cas","key":7,"value":[null,9007199254740993]}
{"type":"info","process":0,"f":"write","key":"k","value":"a\"é😀","exception":"timeout"}`},
}

func TestFormatsGiveTheSameHistory(t *testing.T) {
	want := parse(t, lines(spelledLog))
	for name, c := range spellings {
		got := parse(t, lines(c.text))
		if diff := cmp.Diff(want.History, got.History) + cmp.Diff(want.WithMismatches(), got.WithMismatches()); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
		if got.Format != c.format || !cmp.Equal(got.Notes, want.Notes) {
			t.Errorf("%s: format %s, notes %q", name, got.Format, got.Notes)
		}
	}
}

func TestOnlyACASWithoutAnErrorIsAMismatch(t *testing.T) {
	const invoked = wrote1 + "2 :invoke :cas [1 2]|"
	if file := parse(t, lines(invoked+"2 :fail :cas [1 2]")); check(file.WithMismatches()) != lin.Violated || check(file.History) != lin.Holds {
		t.Error("the readings of a failed cas don't differ")
	}
	for _, end := range []string{"2 :fail :cas [1 2] :refused", "2 :fail :cas :refused", "2 :info :cas [1 2]"} {
		if parse(t, lines(invoked+end)).WithMismatches() != nil {
			t.Errorf("%s counts as a mismatch", end)
		}
	}
}

func TestNotes(t *testing.T) {
	for text, want := range map[string]string{
		`{:process 0 :type :invoke :f :write :value 1 :register 4 :node "n1"}`: "were ignored: :node, :register",
		"{:process 0 :type :invoke :f :read :time 1}|{:process 0 :type :ok :f :read :value nil :time 9}|" +
			"{:process 1 :type :invoke :f :read :time 2}": "the invocation on line 3 has an earlier time",
		"0 :invoke :cas [0 1]|0 :ok :cas [0 1]|0 :invoke :write 0": "operation 0 observes 0 before any write",
		"0 :invoke :write 1|0 :fail :write 1":                      "no operation succeeded",
		"0 :invoke :read nil|1 :invoke :write 0|0 :ok :read 0|":    "",
	} {
		file := parse(t, lines(text))
		file.StartWith(absent)
		if got := strings.Join(file.Notes, "\n"); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: %q, want %q", text, got, want)
		}
	}
}

func TestHugeOperationIsRefused(t *testing.T) {
	for _, start := range []string{"{:value [", `{"process":0,"value":[`} {
		if _, err := Parse([]byte(start + strings.Repeat("1,", formsMax+1))); err == nil || !strings.Contains(err.Error(), "contains more than") {
			t.Errorf("%s: %v", start, err)
		}
	}
}
