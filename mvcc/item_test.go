package mvcc

import "testing"

// A write may extend a key's list of versions in place only if no view shares the list.
func TestViewKeepsItsVersions(t *testing.T) {
	key := []byte("k")
	for every := 1; every <= 4; every++ {
		s, views := NewStore(Options{}), map[int]*View{}
		for puts := 1; puts <= 20; puts++ {
			if _, err := s.Put(&PutRequest{Key: key}, nil); err != nil {
				t.Fatal(err)
			}
			if puts%every == 0 {
				views[puts] = s.View()
			}
		}
		for puts, v := range views {
			if got := v.tree.get(key).count(); got != puts {
				t.Fatalf("the view after %d puts has %d versions", puts, got)
			}
		}
	}
}
