package support

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// keptFields are the fields of log lines that a support bundle keeps, with "_" for a space. A field that can hold a key, a
// value or a secret must not be listed.
var keptFields = slices.Sorted(strings.FieldsSeq(`
	action added-role-name addr address advertise-client-urls advertise-peer-urls alarm allows-data-bytes api-version apply
	attempts backoff batch-policy before below boot bootstrap-defrag-threshold-megabytes by bytes bytes-left caller cert-file
	certificate certificate-validity-bound-not-after cipher-suites client-cert-auth cluster cluster-id clusterSize code command
	compact-revision compactRevision connections crl-file data-dir dir discovery-endpoints discovery-srv disk dns-names
	election-timeout
	endpoints entries entries-from entry error expected-duration expired file first-entry first-index first-revision
	follower-compact-revision
	follower-hash follower-peer-id follower-revision forecast found-peers from hash-1 hash-2 heartbeat-interval history-bytes hosts index
	initial-advertise-peer-urls initial-cluster initial-cluster-state initial-election-tick-advance interval ip-addresses
	key-file keys last last-entry last-renewal last-revision leader-compact-revision leader-hash leader-id leader-priority leader-revision
	lease-id lease-ttl left-out left_out level library limit
	lines listed listen-client-urls listen-peer-urls local-member-compact-revision local-member-hash local-member-id
	local-member-revision log-starts-at logger member-id members method missing mode ms msg name next-update not-after
	number-of-hashes-checked number-of-peers number-of-peers-checked offset old-data original-cluster-id output peer peer-hash
	peer-ids peer-url peer-urls peers permission-name places pre-vote problem queue quorum quorum-exist quota-backend-bytes
	quota-needs-bytes reader reads reason remote remote-addr remote-host remote-peer-compact-revision remote-peer-endpoint
	remote-peer-hash remote-peer-id remote-peer-revision removed-member-ids replayed request_count request_size
	requested-revision response response_count response_size response_type restored-voters revision revoked revoked-role-name
	role-name
	sampling-rate server-name service-instance-id service-name signal since snapshot snapshot-catchup-entries snapshot-count
	source stack start_time started-from subject term test-disk time_spent timeout times times-left to told-by took traffic
	trusted-ca-file ts url user user-name v2-deprecation voters wal-dir wal-sync what`))

const leftOut = "left out"

var (
	// quotedText matches a key or other input that an error cites. The text may have been truncated.
	quotedText = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`"(?:[^"\\]|\\.)*("|$)`) })
	// localMessage matches a line of "holdfast local" up to its first field. That format doesn't delimit values.
	localMessage = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^(\S+ │ )?(debug|info |warn |error) [^="]*`) })
	// keptText matches the lines without fields that a bundle keeps: the console format, the program's last error, a Go
	// panic with its stack, and systemd's messages. journalctl may have added a prefix.
	keptText = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`(^|\]: )\s*(\d{4}-\S+\s+(debug|info|warn|error)\s|holdfast: |panic: |fatal error: |goroutine \d+ |created by |` +
			`\S+\.(go|s):\d+|\S+\.\S+\([0-9a-fx{}?,. ]*\)$|$)| systemd\[\d+\]: `)
	})
)

// withoutKeys returns a log line, in either format, with only the listed fields. It replaces a line that it doesn't
// recognize, such as the fragment of a longer line.
func withoutKeys(line string) string {
	if line == "" {
		return ""
	}
	line = strings.TrimRight(line, "\r\n")
	switch prefix, _, hasFields := strings.Cut(line, `{"`); {
	case localMessage().MatchString(line):
		if message := localMessage().FindString(line); message != line {
			line = message + " " + leftOut
		}
		return line + "\n"
	case hasFields && json.Valid([]byte(line[len(prefix):])):
		return withoutQuotes(prefix) + filterFields(line[len(prefix):]) + "\n"
	case !hasFields && !strings.Contains(line, `","`) && !strings.HasSuffix(line, "}") && keptText().MatchString(line):
		return withoutQuotes(line) + "\n"
	}
	return "(unrecognized line " + leftOut + ")\n"
}

func withoutQuotes(text string) string { return quotedText().ReplaceAllString(text, `"…"`) }

// filterFields replaces the unlisted fields of a valid JSON object, and keeps the order.
func filterFields(object string) string {
	var fields []string
	decoder := json.NewDecoder(strings.NewReader(object))
	decoder.UseNumber()
	for _, err := decoder.Token(); err == nil && decoder.More(); {
		token, _ := decoder.Token() // the object is valid
		name, _ := token.(string)
		var value any
		err = decoder.Decode(&value)
		if _, kept := slices.BinarySearch(keptFields, strings.ReplaceAll(name, " ", "_")); !kept {
			value = leftOut
		} else if text, ok := value.(string); ok {
			value = withoutQuotes(text)
		}
		field, _ := json.Marshal(map[string]any{name: value}) // decoded values always marshal
		fields = append(fields, string(field[1:len(field)-1]))
	}
	return "{" + strings.Join(fields, ",") + "}"
}
