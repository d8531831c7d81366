package lab

// These solutions are edits of testdata/sessions, whose lines the constants name.
const (
	isNewRequest   = "if r.Number > s.Number {"
	isOldResponse  = "if !c.waiting || r.Number != c.pending.Number {"
	isExpired      = "if m.Clock-s.Active > sessionMillis {"
	nextMember     = "c.member = c.member%c.config.Members + 1"
	setsTimer      = "c.host.SetTimer(retryMillis)"
	onTimeout      = "func (c *Client) Timeout() {"
	onExpired      = "c.session = 0\n\t\tc.host.FinishUnknown()"
	newSession     = "m.Sessions[id] = &session{Active: m.Clock}"
	lacksSession   = "if s == nil {"
	restores       = "*m = decode[Machine](string(snapshot))"
	takesSnapshot  = "return []byte(encode(m))"
	decodesQuery   = "q := decode[request](text)"
	machineFields  = "Clock    int64"
	clientFields   = "tries   int"
	importsJSON    = `"encoding/json"`
	registers      = "next = request{Kind: register}"
	sendsQuery     = "if c.pending.Kind == service.Get {"
	needsSession   = "if c.session == 0 && c.op.Kind != service.Get {"
	performsWrite  = "s.Result = m.perform(r)"
	sessionTimeout = "sessionMillis = 20_000"
)

// getsInLog makes a Get an ordinary request of a session.
var getsInLog = []string{sendsQuery, "if false {", needsSession, "if c.session == 0 {"}

// serviceDesigns must get full marks.
var serviceDesigns = []variant{
	edit("sessions"),
	edit("the shortest sessions, and a slow retry", sessionTimeout, "sessionMillis = 11_000", "retryMillis   = 200", "retryMillis = 500"),
	edit("the longest sessions, and a fast retry", sessionTimeout, "sessionMillis = 29_000", "retryMillis   = 200", "retryMillis = 20"),
	edit("a request for every refusal", "c.waiting && from == c.member && decode[request](text).Number == c.pending.Number", "c.waiting"),
	edit("refusals are ignored", "c.waiting && from == c.member", "false && from == c.member", "retryMillis   = 200", "retryMillis = 100"),
	edit("a client gives up after 10 s", clientFields, clientFields+"\nbegan int64", "c.op = op", "c.op = op\nc.began = c.host.Now()",
		onTimeout, onTimeout+"\nif c.op.Kind != service.Get && c.host.Now()-c.began > 10_000 {\nc.waiting = false\n"+onExpired+"\nreturn\n}"),
	edit("a new session after a pause", clientFields, clientFields+"\nbegan int64",
		"c.op = op", "c.op = op\nif op.Kind != service.Get {\nif c.host.Now()-c.began > 5000 {\nc.session = 0\n}\nc.began = c.host.Now()\n}"),
	edit("a young write is repeated in a new session", clientFields, clientFields+"\nbegan int64", "c.op = op", "c.op = op\nc.began = c.host.Now()",
		onExpired, "if c.host.Now()-c.began < 15_000 {\nc.session = 0\nc.proceed()\nreturn\n}\n"+onExpired),
	edit("keep-alives", "c.host.SetTimer(0)", "c.host.SetTimer(3000)", onTimeout, onTimeout+`
		if !c.waiting {
			c.host.Send(c.member, encode(request{Session: c.session}))
			c.host.SetTimer(3000)
			return
		}`),
	edit("a sweep every 5 s", machineFields, machineFields+"\nSwept int64", "\tm.expire()", "if m.Clock-m.Swept > 5000 {\nm.Swept = m.Clock\nm.expire()\n}"),
	edit("a clock that goes back", "m.Clock = max(m.Clock, entry.Time)", "m.Clock = entry.Time"),
	edit("an indented snapshot", takesSnapshot, "text, _ := json.MarshalIndent(m, \"\", \"    \")\nreturn text"),
}

// serviceMistakes must lose points. The name of each begins with a check that must catch the mistake.
var serviceMistakes = []variant{
	// Requests.
	unsafe("one-client: the result is the new value", "\treturn before", "return m.Values[r.Key]"),
	edit("any-leader: the last member is never tried", nextMember, "c.member = c.member%max(1, c.config.Members-1) + 1"),
	edit("any-leader: members are numbered from 0", nextMember, "c.member = (c.member + 1) % c.config.Members"),
	unsafe("odd-texts: an empty Put is ignored", "m.Values[r.Key] = r.Value", "if r.Value != \"\" {\nm.Values[r.Key] = r.Value\n}"),
	unsafe("odd-texts: values are trimmed", importsJSON, importsJSON+"\n\"strings\"", "before + r.Value", "before + strings.TrimSpace(r.Value)"),
	unsafe("equal-operations: duplicates are recognized by their content", "Active int64", "Active int64\nLast string",
		performsWrite, "if text := string(r.Kind) + r.Key + r.Value; text != s.Last {\ns.Last = text\n"+performsWrite+"\n}"),
	unsafe("large-values: a result is truncated", "Value: s.Result}", "Value: s.Result[:min(len(s.Result), 1<<16)]}"),
	unsafe("any-leader: a response has a real time", importsJSON, importsJSON+"\n\"time\"", "Expired bool ", "At int64\nExpired bool ",
		"Value: s.Result}", "Value: s.Result, At: time.Now().UnixNano()}"),
	unsafe("any-leader: the values are global", "Values: map[string]string{}", "Values: values", "type session struct", "var values = map[string]string{}\n\ntype session struct"),

	// Retries.
	unsafe("lost-messages: no detection of duplicates", isNewRequest, "if true {"),
	unsafe("lost-messages: a retry has a new number", onTimeout, onTimeout+"\nc.pending.Number++"),
	unsafe("lost-messages: a duplicate gets the current value", "Value: s.Result}", "Value: s.Result + m.late(fresh, r)}", isNewRequest, "fresh := r.Number > s.Number\nif fresh {",
		"func (m *Machine) expire", "func (m *Machine) late(fresh bool, r request) string {\nif fresh {\nreturn \"\"\n}\nreturn r.Value\n}\n\nfunc (m *Machine) expire"),
	unsafe("lost-messages: an empty result counts as none", isNewRequest, `if r.Number > s.Number || r.Number == s.Number && s.Result == "" {`),
	unsafe("lost-messages: only appends are filtered", isNewRequest, "if r.Number > s.Number || r.Kind == service.Put {"),
	edit("lost-messages: only one retry has a timer", setsTimer, "if c.tries < 3 {\n"+setsTimer+"\n}"),
	edit("lost-messages: a registration has no timer", setsTimer, "if c.pending.Kind != register {\n"+setsTimer+"\n}"),
	unsafe("old-requests: only the last request is a duplicate", isNewRequest, "if r.Number != s.Number {"),
	unsafe("old-requests: an old request lowers the number", "s.Active = m.Clock\n", "s.Active = m.Clock\ns.Number = min(s.Number, r.Number)\n"),
	unsafe("old-requests: a repeated registration resets the session", registers, "next = request{Kind: register, Session: c.config.ID<<8 + c.pending.Number}", "id := entry.Index", "id := r.Session"),
	unsafe("old-responses: any response ends the operation", isOldResponse, "if !c.waiting {"),
	unsafe("old-responses: the previous response is accepted", isOldResponse, "if !c.waiting || r.Number+1 < c.pending.Number {"),
	edit("old-responses: a response finishes twice", isOldResponse, "if r.Number != c.pending.Number {"),
	unsafe("old-responses: a late registration changes the session", isOldResponse, "if r.Session != 0 && c.waiting {\nc.session = r.Session\nif c.pending.Kind != register {\nc.pending.Session = r.Session\n}\n}\n"+isOldResponse),
	edit("old-responses: an old response stops the timer", isOldResponse, "c.host.SetTimer(0)\n"+isOldResponse),
	unsafe("new-leaders: a refusal proves that the request did not run", "c.pending.Number {\n\t\tc.retry()", "c.pending.Number {\nc.pending.Number++\nc.retry()"),
	edit("new-leaders: a timeout repeats the same member", onTimeout+"\n\tc.retry()", onTimeout+"\nc.send()"),
	edit("new-leaders: a timeout returns to the first member", onTimeout, onTimeout+"\nc.member = 0"),
	edit("long-outage: a backoff without a limit", setsTimer, "c.host.SetTimer(int64(50) << min(timeouts[c], 30))", onTimeout, "var timeouts = map[*Client]int{}\n\n"+onTimeout+"\ntimeouts[c]++", "c.tries = 0", "delete(timeouts, c)"),
	edit("long-outage: a backoff of up to 4 s", setsTimer, "c.host.SetTimer(min(4000, int64(c.tries)*100))"),
	edit("long-outage: the client stops after 300 tries", onTimeout, onTimeout+"\nif c.tries > 300 {\nreturn\n}"),
	edit("long-outage: the client gives up after 3 s", onTimeout, onTimeout+"\nif c.tries > 15 {\nc.waiting = false\n"+onExpired+"\nreturn\n}"),
	edit("long-history: numbers have 8 bits", isNewRequest, "if uint8(r.Number) > uint8(s.Number) {"),
	unsafe("long-history: responses are matched by 8 bits", isOldResponse, "if !c.waiting || uint8(r.Number) != uint8(c.pending.Number) {"),
	unsafe("long-history: only the last 200 requests are duplicates", isNewRequest, "if r.Number > s.Number || r.Number+200 < s.Number {"),

	// Snapshots.
	unsafe("restored-machines: the sessions are omitted", takesSnapshot, "return []byte(encode(Machine{Values: m.Values, Sessions: map[uint64]*session{}}))"),
	unsafe("restored-machines: the results are omitted", "Result string", "Result string `json:\"-\"`"),
	unsafe("restored-machines: the numbers are omitted", "Number uint64\n\tResult", "Number uint64 `json:\"-\"`\nResult"),
	unsafe("restored-machines: a restore refreshes the sessions", restores, restores+"\nfor _, s := range m.Sessions {\ns.Active = m.Clock\n}"),
	unsafe("restored-machines: a counter of sessions is omitted", machineFields, machineFields+"\nlast uint64", "id := entry.Index", "m.last++\nid := m.last"),
	unsafe("restored-machines: a restore keeps known sessions", restores, "old := m.Sessions\n"+restores+"\nfor id, s := range old {\nm.Sessions[id] = s\n}"),
	unsafe("restored-machines: a snapshot is cached", machineFields, machineFields+"\ncache []byte", takesSnapshot, "if m.cache == nil {\nm.cache = []byte(encode(m))\n}\nreturn m.cache"),
	unsafe("restored-machines: a snapshot clears the results", takesSnapshot, "for _, s := range m.Sessions {\ns.Result = \"\"\n}\n"+takesSnapshot),
	unsafe("odd-snapshots: a deleted key survives a restore", "m.Values[r.Key] = r.Value", "m.Values[r.Key] = r.Value\nif r.Value == \"\" {\ndelete(m.Values, r.Key)\n}",
		restores, "m.Sessions = nil\n_ = json.Unmarshal(snapshot, m)"),
	unsafe("large-snapshots: large results are omitted", restores, restores+"\nfor _, s := range m.Sessions {\nif len(s.Result) > 1<<16 {\ns.Result = \"\"\n}\n}"),

	// Expiry.
	edit("departed-clients: no expiry", "\tm.expire()\n", ""),
	edit("departed-clients: the timeout is in the wrong unit", sessionTimeout, "sessionMillis = 20_000_000"),
	edit("departed-clients: the timeout is 32 s", sessionTimeout, "sessionMillis = 32_000"),
	edit("departed-clients: a session that never wrote stays", isExpired, "if s.Number > 0 && m.Clock-s.Active > sessionMillis {"),
	edit("departed-clients: expired sessions leave a mark", machineFields, machineFields+"\nGone []uint64", importsJSON, importsJSON+"\n\"slices\"",
		"delete(m.Sessions, id)", "delete(m.Sessions, id)\nm.Gone = append(m.Gone, id)\nslices.Sort(m.Gone)"),
	edit("departed-clients: only a registration removes sessions", "\tm.expire()\n", "", "id := entry.Index", "m.expire()\nid := entry.Index"),
	edit("departed-clients: a list outside the snapshot grows", machineFields, machineFields+"\nseen []string", newSession, newSession+"\nm.seen = append(m.seen, entry.Request)"),
	edit("lasting-client: a session keeps all numbers", "Active int64", "Active int64\nDone []uint64", performsWrite, performsWrite+"\ns.Done = append(s.Done, r.Number)"),
	edit("lasting-client: a write doesn't refresh its session", "\ts.Active = m.Clock\n", ""),
	edit("lasting-client: the timeout is 9 s", sessionTimeout, "sessionMillis = 9_000"),
	edit("crowd: at most 1,000 sessions", isExpired, "if m.Clock-s.Active > sessionMillis || len(m.Sessions) > 1000 && m.Clock-s.Active > 2000 {"),
	edit("crowd: at most 4,096 sessions", newSession, newSession+`
		if len(m.Sessions) > 4096 {
			oldest := id
			for other, s := range m.Sessions {
				if o := m.Sessions[oldest]; s.Active < o.Active || s.Active == o.Active && other < oldest {
					oldest = other
				}
			}
			delete(m.Sessions, oldest)
		}`),
	edit("crowd: a sweep every 50 entries", "\tm.expire()\n", "if entry.Index%50 == 0 {\nm.expire()\n}\n"),
	edit("changing-clocks: an unsigned age", "m.Clock = max(m.Clock, entry.Time)", "m.Clock = entry.Time", isExpired, "if uint64(m.Clock-s.Active) > sessionMillis {"),
	edit("changing-clocks: the timeout ignores the clocks' difference", sessionTimeout, "sessionMillis = 10_000"),
	unsafe("changing-clocks: the clock is omitted from the snapshot", machineFields, machineFields+" `json:\"-\"`"),
	unsafe("returning-clients: one session expires for each entry, in a map's order", "delete(m.Sessions, id)", "delete(m.Sessions, id)\nbreak"),
	unsafe("returning-clients: sessions expire in Snapshot", "\tm.expire()\n", "", takesSnapshot, "m.expire()\n"+takesSnapshot),
	unsafe("returning-clients: a restore keeps expired sessions", restores, "_ = json.Unmarshal(snapshot, m)", isExpired, "if m.Clock-s.Active > sessionMillis && id%2 == uint64(m.Clock)%2 {"),
	unsafe("returning-clients: the time of the last sweep is omitted", machineFields, machineFields+"\nswept int64", "\tm.expire()", "if m.Clock-m.swept > 3000 {\nm.swept = m.Clock\nm.expire()\n}"),
	unsafe("returning-clients: an unknown session is created", lacksSession, "if s == nil {\ns = &session{}\nm.Sessions[r.Session] = s\n}\nif s == nil {"),
	unsafe("returning-clients: a session is named after its client", registers, "next = request{Kind: register, Session: c.config.ID<<8 + c.pending.Number}",
		"id := entry.Index", "id := r.Session", newSession, "if m.Sessions[id] == nil {\n"+newSession+"\n}"),
	unsafe("returning-clients: the names of sessions are reused", "id := entry.Index", "id := uint64(1)\nfor m.Sessions[id] != nil {\nid++\n}"),
	edit("returning-clients: the client keeps an expired session", onExpired, "c.host.FinishUnknown()"),
	edit("returning-clients: an old expiry ends the current write", isOldResponse, "if !c.waiting || r.Number != c.pending.Number && !r.Expired {"),
	edit("returning-clients: an old registration is accepted", isOldResponse, "if !c.waiting || r.Number != c.pending.Number && (r.Session == 0 || c.pending.Kind != register) {"),
	unsafe("returning-clients: an expired write succeeds", onExpired, "c.session = 0\nc.host.Finish(\"\")"),
	edit("expired-retries: a session expires soon unless it has written", isExpired, "if m.Clock-s.Active > sessionMillis || s.Number == 0 && m.Clock-s.Active > 2000 {"),
	unsafe("expired-retries: an expired write is repeated within 25 s", clientFields, clientFields+"\nbegan int64", "c.op = op", "c.op = op\nc.began = c.host.Now()",
		onExpired, "if c.host.Now()-c.began < 25_000 {\nc.session = 0\nc.proceed()\nreturn\n}\n"+onExpired),
	unsafe("expired-retries: an expired write is repeated in a new session", onExpired, "c.session = 0\nc.proceed()"),
	edit("random-expiry: the numbers begin again in each session", onExpired, "c.pending.Number = 0\n"+onExpired),

	// Reads.
	edit("unlogged-reads: Gets use the log", getsInLog...),
	unsafe("late-reads: Gets share a number", "next.Number = c.pending.Number + 1", "next.Number = c.pending.Number + 1\nif next.Kind == service.Get && c.pending.Kind == service.Get {\nnext.Number--\n}"),
	unsafe("late-reads: a client reads its own cache", "c.op = op", "if op == c.op && op.Kind == service.Get {\nc.host.Finish(c.cache)\nreturn\n}\nc.op = op",
		clientFields, clientFields+"\ncache string", "c.host.Finish(r.Value)", "c.cache = r.Value\nc.host.Finish(r.Value)"),
	unsafe("late-reads: a query refreshes the session", decodesQuery, decodesQuery+"\nif s := m.Sessions[q.Session]; s != nil {\ns.Active = m.Clock\n}"),
	unsafe("late-reads: a query creates its key", decodesQuery, decodesQuery+"\nm.Values[q.Key] += \"\""),
	unsafe("late-reads: a machine's cache survives a restore", machineFields, machineFields+"\ncache map[string]string",
		decodesQuery, decodesQuery+"\nif v, ok := m.cache[q.Key]; ok {\nreturn encode(response{Number: q.Number, Value: v})\n}\nm.cache = map[string]string{q.Key: m.Values[q.Key]}",
		"before := m.Values[r.Key]", "before := m.Values[r.Key]\nm.cache = nil", restores, "cache := m.cache\n"+restores+"\nm.cache = cache"),
	edit("deposed-readers: a query has no timer", setsTimer, "if c.pending.Kind != service.Get {\n"+setsTimer+"\n}"),
	edit("idle-readers: a Get needs a session", decodesQuery, decodesQuery+"\nif q.Session != 0 && m.Sessions[q.Session] == nil {\nreturn encode(response{Number: q.Number, Expired: true})\n}"),
}

// pythonServiceMistakes are edits of testdata/pythonservice.
var pythonServiceMistakes = []variant{
	unsafe("any-leader: the values are a class attribute", "class Machine:\n", "class Machine:\n    values = {}\n", "        self.values = {}\n", ""),
	unsafe("old-requests: only the last request is a duplicate", `r["number"] > s["number"]`, `r["number"] != s["number"]`),
	unsafe("old-responses: any response ends the operation", ` or r["number"] != self.number`, ""),
	unsafe("restored-machines: JSON turns the sessions' names into strings", "name = str(entry.index)", "name = entry.index"),
	unsafe("returning-clients: a restore merges", "self.values, self.sessions = json.loads(snapshot)",
		"self.values, sessions = json.loads(snapshot)\n        self.sessions.update(sessions)", `entry.time - s["active"] <= SESSION_MS}`, `entry.time - s["active"] <= SESSION_MS or entry.index % 3}`),
	edit("departed-clients: a list outside the snapshot grows", "        self.sessions = {}\n", "        self.sessions = {}\n        self.seen = []\n",
		"        r = json.loads(entry.request)\n", "        r = json.loads(entry.request)\n        self.seen.append(entry)\n"),
	unsafe("expired-retries: an expired write is repeated in a new session", "self.host.finish_unknown()", "self.begin(self.op)"),
	unsafe("late-reads: a query creates its key", `"value": self.values.get(r["key"], "")})`, `"value": self.values.setdefault(r["key"], "")})`),
}
