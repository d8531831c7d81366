// Package shrink minimizes a failing input by delta debugging (Zeller and Hildebrandt, "Simplifying and Isolating
// Failure-Inducing Input", 2002).
package shrink

type shrinker[T any] struct {
	try         func([]T) bool
	simplerThan func(T) []T
}

// Minimize returns a script that still fails, but passes if any one action is removed or replaced with a simpler
// action. The given script must fail. simplerThan lists the replacements for an action, and must not form a cycle.
func Minimize[T any](script []T, fails func([]T) bool, simplerThan func(T) []T) []T {
	s := shrinker[T]{fails, simplerThan}
	script = s.fewer(script)
	for {
		next, changed := s.simpler(script)
		if !changed {
			return next
		}
		// A simpler action may make another one superfluous.
		script = s.fewer(next)
	}
}

// fewer removes chunks of actions, and halves the chunk size down to one action.
func (s shrinker[T]) fewer(script []T) []T {
	for size := (len(script) + 1) / 2; size > 0; {
		dropped := false
		// Start at the end, because late actions are the least likely causes.
		for end := len(script); end > 0; end = min(end-size, len(script)) {
			from := max(0, end-size)
			if c := without(script, from, end); s.try(c) {
				script, dropped = c, true
			}
		}
		switch {
		case dropped && size == 1:
			size = 1 // repeat: a removal may make another action unnecessary
		case dropped:
			size = min(size, (len(script)+1)/2)
		default:
			size /= 2
		}
		if len(script) == 0 {
			break
		}
	}
	return script
}

func without[T any](script []T, from, to int) []T {
	return append(append([]T{}, script[:from]...), script[to:]...)
}

// simpler replaces each action with simpler actions while the script still fails.
func (s shrinker[T]) simpler(script []T) (_ []T, changed bool) {
	for i := range script {
		for again := true; again; {
			again = false
			for _, a := range s.simplerThan(script[i]) {
				c := append([]T{}, script...)
				c[i] = a
				if s.try(c) {
					script, changed, again = c, true, true
					break
				}
			}
		}
	}
	return script, changed
}
