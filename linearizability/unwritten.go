package linearizability

// checkAllWritten returns the first violation of checkWritten on any key.
func (k *keyedHistory) checkAllWritten(h *History) Verdict {
	for _, key := range k.keys {
		if v := k.checkWritten(h, key); v.Failed() {
			return v
		}
	}
	return holds(perKeyCheck)
}

// checkWritten looks for a response with a value that no operation had begun to write. It takes linear time, whereas
// a search would try every order of the earlier operations before it rejects the response.
func (k *keyedHistory) checkWritten(h *History, key string) Verdict {
	firstWrite := map[cell]int64{} // the earliest call
	for _, s := range k.steps[key] {
		call := h.Operations[s.operation].Call
		if first, ok := firstWrite[s.after]; s.write && (!ok || call < first) {
			firstWrite[s.after] = call
		}
	}
	for _, s := range k.steps[key] {
		value := s.observed()
		if !value.present || value == k.base[key] {
			continue
		}
		if first, ok := firstWrite[value]; !ok || first > h.Operations[s.operation].Return {
			v := violated(perKeyCheck, []int{s.operation}, "operation %d found the value %.60q in %q, but no operation had written that value", s.operation, value.value, key)
			v.Key = key
			return v
		}
	}
	return holds(perKeyCheck)
}

// observed returns the value that the step certainly found, by a read or a comparison, or else the zero cell.
func (s *step) observed() cell {
	if s.optional {
		return cell{}
	}
	if s.before != nil {
		return *s.before
	}
	for _, g := range s.guards {
		if g.want && g.compare.Target == TargetValue && g.compare.Relation == Equal {
			return cell{true, g.compare.Value}
		}
	}
	return cell{}
}
