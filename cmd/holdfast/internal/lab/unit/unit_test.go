package unit

import "testing"

// `make labs` shows that wrong solutions fail.
func TestProductionCodePasses(t *testing.T) {
	for name, c := range Checks {
		if err := c.Run(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
