package disk

import "slices"

// savedPages maps page numbers to pages. Unlike a Go map, it is cleared in a time that is
// proportional to its entries, which matters because every sync clears it.
type savedPages struct {
	list     []savedPage
	position []int32 // by page number: the index in list plus 1, or 0 if the page is not saved
}

type savedPage struct {
	number int
	page   page
}

// find returns the saved page with a number, or nil.
func (s *savedPages) find(number int) *page {
	if number >= len(s.position) || s.position[number] == 0 {
		return nil
	}
	return &s.list[s.position[number]-1].page
}

// add saves a page whose number is not saved yet.
func (s *savedPages) add(number int, p page) {
	if missing := number + 1 - len(s.position); missing > 0 {
		s.position = append(s.position, make([]int32, missing)...)
	}
	s.list = append(s.list, savedPage{number, p})
	s.position[number] = int32(len(s.list))
}

func (s *savedPages) clear() {
	for i := range s.list {
		s.position[s.list[i].number] = 0
	}
	clear(s.list)
	s.list = s.list[:0]
}

func (s *savedPages) clone() savedPages {
	return savedPages{slices.Clone(s.list), slices.Clone(s.position)}
}
