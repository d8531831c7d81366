package etcdctl

// A line that both programs accept has the same meaning in both. Where etcdctl drops or alters a part of its input
// without an error, this parser refuses the input.

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/holdfast-db/holdfast/internal/base/textfile"
)

// txnBytesMax limits the input. An escape takes four bytes, and a member accepts requests of at most 32 MiB.
const txnBytesMax = 128 << 20

// txnLinesMax limits the time and memory for parsing. A member accepts 128 items in each list by default.
const txnLinesMax = 100_000

// txnReader reads the lines of a transaction.
type txnReader struct {
	limited *io.LimitedReader
	lines   *bufio.Reader
	number  int   // of the last line
	invalid error // of the first line that can't be parsed
}

// ReadTxn reads the comparisons, the requests for success and the requests for failure. An empty line must end each
// list, so that input which is cut off is never sent. With prompts, ReadTxn writes a heading there before each list, and
// returns after the third list. If prompts is nil, only empty lines may follow. An invalid line doesn't end the reading,
// because the shell would run the rest of a paste.
func ReadTxn(input io.Reader, prompts io.Writer) (*pb.TxnRequest, error) {
	r := txnReader{limited: &io.LimitedReader{R: textfile.NewReader(input), N: txnBytesMax}}
	r.lines = bufio.NewReader(r.limited)
	txn := &pb.TxnRequest{}
	for i, list := range []struct {
		heading string
		add     func(line string) error
	}{
		{"compares:", appendTo(&txn.Compare, parseComparison)},
		{"success requests (get, put, del):", appendTo(&txn.Success, parseRequest)},
		{"failure requests (get, put, del):", appendTo(&txn.Failure, parseRequest)},
	} {
		if prompts != nil {
			fmt.Fprintln(prompts, list.heading)
		}
		err := r.readList(list.add)
		if errors.Is(err, io.EOF) {
			err = fmt.Errorf("the input ends after %d of 3 empty lines: end the comparisons, the requests for success and the requests for failure with an empty line each", i)
		}
		if err != nil {
			return nil, cmp.Or(r.invalid, err)
		}
	}
	if r.invalid != nil {
		return nil, r.invalid
	}
	if prompts != nil {
		return txn, nil
	}
	return txn, r.checkRest()
}

func appendTo[T any](list *[]T, parse func(string) (T, error)) func(string) error {
	return func(line string) error {
		item, err := parse(line)
		*list = append(*list, item)
		return err
	}
}

// next returns a line without the white space around it. A last line that lacks its newline comes with io.EOF.
func (r *txnReader) next() (string, error) {
	line, err := r.lines.ReadString('\n')
	r.number++
	if r.number > txnLinesMax && line != "" {
		return "", fmt.Errorf("the input has more than %d lines: check the input, or split the transaction", txnLinesMax)
	}
	if err != nil && r.limited.N == 0 {
		return "", fmt.Errorf("the input has %d MiB or more, which no member accepts: check the input", txnBytesMax>>20)
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return "", fmt.Errorf("line %d: %w", r.number, err)
	}
	if r.invalid == nil {
		r.invalid = checkForm(r.number, line)
	}
	return strings.TrimSpace(line), err
}

// checkForm names the invisible causes for which a line is invalid.
func checkForm(number int, line string) error {
	switch {
	case strings.Contains(line[:min(2, len(line))], "\x00"): // only a key or value may have a NUL
		return fmt.Errorf("line %d has a NUL byte, as in UTF-32 or in UTF-16 without a byte-order mark: save the input as UTF-8", number)
	case number == 1 && strings.Count(line, "\r") > 1 && !strings.HasSuffix(line, "\n"):
		return errors.New("the lines end with CR alone: save the input with LF or CRLF")
	case strings.TrimSpace(line) != strings.Trim(line, " \t\r\n"):
		return fmt.Errorf("line %d begins or ends with a special space, such as a no-break space: remove the space, or put quotes around its word", number)
	}
	return nil
}

func (r *txnReader) readList(add func(line string) error) error {
	for {
		line, err := r.next()
		if err != nil || line == "" {
			return err
		}
		if r.invalid != nil {
			continue
		}
		if err := add(line); err != nil {
			r.invalid = fmt.Errorf("line %d: %w", r.number, err)
		}
	}
}

func (r *txnReader) checkRest() error {
	for {
		switch line, err := r.next(); {
		case line != "":
			return fmt.Errorf("line %d follows the third empty line, which ends the transaction: remove the surplus empty line, or send one transaction at a time", r.number)
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		}
	}
}

const (
	doubleQuoted = `"(?:[^"\\]|\\.)*"`
	goString     = doubleQuoted + "|`[^`]*`"
)

var (
	comparison = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^(\w+)\(\s*(` + goString + `)\)\s*([!=<>]+)\s*(` + goString + `)$`)
	})
	firstWord = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^(` + doubleQuoted + `|'[^']*'|[^'"\s]\S*)(?:\s+|$)`)
	})
)

func parseComparison(line string) (*pb.Compare, error) {
	parts := comparison().FindStringSubmatch(line)
	if parts == nil {
		return nil, errors.New(`not a comparison: write one comparison in each line, such as mod("KEY") = "7"; without comparisons, begin with an empty line`)
	}
	key, err := unquote(parts[2])
	if err != nil {
		return nil, err
	}
	operand, err := unquote(parts[4])
	if err != nil {
		return nil, err
	}
	result, known := map[string]pb.Compare_CompareResult{
		"=": pb.Compare_EQUAL, "!=": pb.Compare_NOT_EQUAL, "<": pb.Compare_LESS, ">": pb.Compare_GREATER,
	}[parts[3]]
	if !known {
		return nil, fmt.Errorf("unknown operator %q: use =, !=, < or >", parts[3])
	}
	c := &pb.Compare{Key: []byte(key), Result: result}
	return c, setTarget(c, parts[1], operand)
}

func setTarget(c *pb.Compare, target, operand string) error {
	n, err := strconv.ParseInt(operand, 10, 64)
	if err != nil {
		err = fmt.Errorf("%s is compared with %q: write a decimal number", target, operand)
	}
	switch target {
	case "ver", "version":
		c.Target = pb.Compare_VERSION
		c.TargetUnion = &pb.Compare_Version{Version: n}
	case "c", "create":
		c.Target = pb.Compare_CREATE
		c.TargetUnion = &pb.Compare_CreateRevision{CreateRevision: n}
	case "m", "mod":
		c.Target = pb.Compare_MOD
		c.TargetUnion = &pb.Compare_ModRevision{ModRevision: n}
	case "lease":
		n, err = parseLease(operand)
		c.Target = pb.Compare_LEASE
		c.TargetUnion = &pb.Compare_Lease{Lease: n}
	case "val", "value":
		c.Target = pb.Compare_VALUE
		c.TargetUnion = &pb.Compare_Value{Value: []byte(operand)}
		return nil
	default:
		return fmt.Errorf("unknown target %q: use value, version, create, mod or lease", target)
	}
	return err
}

func parseLease(text string) (int64, error) {
	id, err := strconv.ParseInt(text, 16, 64)
	if err != nil {
		return 0, fmt.Errorf("%q is not a lease ID: write a hexadecimal number, or 0 for no lease", text)
	}
	return id, nil
}

// splitWords splits a request. A quote is special only at the start of a word, so {"a":1} needs no quotes.
func splitWords(line string) (words []string, err error) {
	for line != "" {
		match := firstWord().FindStringSubmatch(line)
		if match == nil {
			return nil, errors.New("a quote is not closed at the end of its word: put quotes around the whole word, and write a line break as \\n in double quotes")
		}
		line = line[len(match[0]):]
		word := match[1]
		switch word[0] {
		case '\'':
			word = word[1 : len(word)-1]
		case '"':
			word, err = unquote(word)
		}
		if err != nil {
			return nil, err
		}
		words = append(words, word)
	}
	return words, nil
}

// unquote decodes a Go string. It refuses the text that strconv.Unquote would alter.
func unquote(quoted string) (string, error) {
	text, err := strconv.Unquote(quoted)
	if err != nil || !utf8.ValidString(quoted) || quoted[0] == '`' && strings.Contains(quoted, "\r") {
		return "", errors.New(`quoted text has an unknown escape or binary data: write a backslash as \\, and a byte as \xNN, in double quotes`)
	}
	return text, nil
}
