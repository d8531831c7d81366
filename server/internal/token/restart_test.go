package token

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/member/state"
)

// A keeper that restarts gives the same answers as a keeper that has run all along. After a crash, which loses the uses
// since the last record, it may refuse more tokens, but never accepts more.
func TestRestartsMatchUninterruptedKeeper(t *testing.T) {
	const ttl = 30 * time.Second
	users := table(t).Share()
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 0))
		crashes := seed%2 == 1
		c := &clock{time.Unix(1e9, 0)}
		oracle, s := simpleAt(c, ttl), simpleAt(c, ttl) // s is nil while the member is down
		var log []state.Token
		var record Record
		for step := range 300 {
			c.now = c.now.Add(time.Duration(random.IntN(5)) * time.Second)
			switch action := random.IntN(10); {
			case action < 2 || len(log) == 0:
				login := assigned(users, "bob", fmt.Sprint(oracle.Prefix(), ".", len(log)+1))
				log = append(log, login)
				oracle.Assigned(login)
				if s != nil {
					s.Assigned(login)
				}
			case s == nil && action < 4:
				s = simpleAt(c, ttl)
				replayAll(s, record, log...)
			case s == nil:
			case action == 2:
				if !crashes || random.IntN(2) == 0 {
					record = s.Record(uint64(len(log)))
				}
				s = nil
			default:
				text := log[max(len(log)-1-random.IntN(6), 0)].Text
				_, got := s.Who(text, users)
				_, want := oracle.Who(text, users)
				if got == nil && want != nil || !crashes && (got != want || s.Len() != oracle.Len()) {
					t.Fatalf("seed %d, step %d: got %v with %d tokens, want %v with %d", seed, step, got, s.Len(), want, oracle.Len())
				}
			}
		}
	}
}

func replayAll(s *Simple, r Record, log ...state.Token) {
	s.BeginReplay(r)
	for _, login := range log {
		s.Assigned(login)
	}
	s.EndReplay()
}

// The cases in which clocks, releases or settings differ.
func TestTimeLeftAfterReplay(t *testing.T) {
	const ttl = 100
	users := table(t).Share()
	at := func(second int64) time.Time { return time.Unix(1e9+second, 0) } // the member starts at second 0
	random := strings.Repeat("r", prefixLen)
	dated := func(second int64) string { return random + formatDate(at(second)) + "..7" }
	oneDot := random + formatDate(at(-30)) + ".7"
	undated := random + ".7"
	listed := func(second, left int64) Record {
		return Record{Time: at(second), Applied: 7, Tokens: [][2]int64{{hash(undated), left * 1000}}}
	}
	for name, tt := range map[string]struct {
		text   string
		record Record
		left   int64 // seconds
	}{
		"join, recent login":             {dated(-30), Record{}, 70},
		"join, issued by 0.9":            {oneDot, Record{}, 70},
		"expired, issued by 0.9":         {oneDot, Record{Time: at(-10), Applied: 7}, 0},
		"join, old login":                {dated(-101), Record{}, 0},
		"join, older issuer":             {undated, Record{}, ttl},
		"join, issuer's clock ahead":     {dated(5000), Record{}, ttl},
		"restart, issuer's clock behind": {dated(-5000), Record{Time: at(-10), Applied: 6}, 90},
		"restart, older issuer":          {undated, Record{Time: at(-10), Applied: 6}, ttl},
		"expired, older issuer":          {undated, Record{Time: at(-10), Applied: 7}, 0},
		"expired, clock set back":        {dated(4000), Record{Time: at(5000), Applied: 7}, 0},
		"live, clock set back":           {undated, listed(5000, 20), 20},
		"live, TTL lowered":              {undated, listed(-10, 5000), 90},
		"rejoin, recent login":           {dated(-30), Record{Time: at(-10)}, 70},
		"rejoin, old login":              {dated(-5000), Record{Time: at(-10)}, 0},
		"login outside the log":          {random + ".0", Record{Time: at(-10), Applied: 7}, ttl},
	} {
		s := simpleAt(&clock{at(0)}, ttl*time.Second)
		replayAll(s, tt.record, assigned(users, "bob", tt.text))
		var left int64
		for _, live := range s.Record(7).Tokens {
			left = live[1] / 1000
		}
		if left != tt.left {
			t.Errorf("%s: %d s left, want %d", name, left, tt.left)
		}
		s.Assigned(assigned(users, "bob", dated(-9000)))
		if _, err := s.Who(dated(-9000), users); err != nil {
			t.Errorf("%s: a date counts after the replay: %v", name, err)
		}
	}
}

// A login, a use and an expiry each need one new record, and an idle keeper needs none.
func TestChanged(t *testing.T) {
	users, c := table(t).Share(), &clock{time.Unix(1e9, 0)}
	s := simpleAt(c, time.Minute)
	for i, change := range []func(){
		func() { s.Assigned(assigned(users, "bob", "a.1")) },
		func() { _, _ = s.Who("a.1", users) },
		func() { c.now = c.now.Add(time.Hour) },
	} {
		before := s.Changed()
		change()
		if before || !s.Changed() {
			t.Errorf("change %d: Changed is %t before and %t after", i, before, s.Changed())
		}
		s.Record(1)
	}
}

// FuzzLoginDate: a date that is accepted has exactly one encoding.
func FuzzLoginDate(f *testing.F) {
	for _, text := range []string{"", "abc.7", strings.Repeat("Z", 31) + ".1", strings.Repeat("-", 31) + ".x"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if date, dated := loginDate(text); dated && formatDate(date) != text[prefixLen:prefixLen+dateLen] {
			t.Errorf("%q has the date %v", text, date)
		}
		if index := loginIndex(text); index != 0 && !strings.HasSuffix(text, fmt.Sprint(index)) {
			t.Errorf("%q has the index %d", text, index)
		}
	})
}
