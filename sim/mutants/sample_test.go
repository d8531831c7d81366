package main

import (
	"slices"
	"testing"
)

func TestSampleHasQuickestMutantOfEachCheck(t *testing.T) {
	known := &results{rows: map[string]outcome{
		"1a": {KilledBy: "R2", Seeds: 2}, "1b": {KilledBy: "R2", Seeds: 1}, "1c": {KilledBy: "S1", Seeds: 3},
		"2a": {Seeds: 1}, "4": {KilledBy: "V1", Seeds: sampleNeeded + 1},
	}}
	var got []string
	for _, m := range onePerCheck(quicklyKilled(known), known) {
		got = append(got, m.id)
	}
	if want := []string{"1b", "1c"}; !slices.Equal(got, want) {
		t.Errorf("sample %v, want %v", got, want)
	}
}
