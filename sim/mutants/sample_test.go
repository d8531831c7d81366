package main

import "testing"

func TestConsecutiveDaysSampleEveryMutant(t *testing.T) {
	for total := 1; total < 140; total++ {
		seen := map[int]bool{}
		for day := range sampleDays {
			first, size := sampleOfDay(20_001+day, total)
			for i := range size {
				seen[(first+i)%total] = true
			}
		}
		if len(seen) != total {
			t.Errorf("%d days sample %d of %d mutants", sampleDays, len(seen), total)
		}
	}
}
