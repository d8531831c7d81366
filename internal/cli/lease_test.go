package cli

import "testing"

func TestTTL(t *testing.T) {
	for text, want := range map[string]TTL{
		"30": 30, "010": 10, "5m": 300, "2d": 172800, "1d1s": 86401, "1.5m": 90, "9000000000": 9e9,
		"": 0, "0": 0, "-5": 0, "1.5": 0, "1500ms": 0, "1h30": 0, "1d30": 0, "9000000001": 0,
	} {
		var got TTL
		if err := got.Set(text); got != want || (err != nil) != (want == 0) {
			t.Errorf("%q: got %d (%v), want %d", text, got, err, want)
		}
	}
}

func FuzzLeaseArguments(f *testing.F) {
	for _, seed := range []string{"30", "5m", "694d77aa9e38260f", "-1", "0"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		var ttl, ttlAgain TTL
		if ttl.Set(text) == nil && (ttl < 1 || ttlAgain.Set(ttl.String()) != nil || ttlAgain != ttl) {
			t.Errorf("TTL %q: %d, then %d", text, ttl, ttlAgain)
		}
		var id, idAgain LeaseID
		if id.Set(text) == nil && (id == 0 || idAgain.Set(id.String()) != nil || idAgain != id) {
			t.Errorf("ID %q: %v, then %v", text, id, idAgain)
		}
	})
}
