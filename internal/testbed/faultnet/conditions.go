package faultnet

import (
	"sync"
	"time"
)

// Direction is one direction of the link between two members, which are identified by index.
type Direction struct{ From, To int }

// Reverse returns the opposite direction.
func (d Direction) Reverse() Direction { return Direction{d.To, d.From} }

// Conditions records which directions of a network are cut, severed or delayed. It is safe for concurrent use.
type Conditions struct {
	mu      sync.Mutex
	cut     map[Direction]bool
	severed map[Direction]bool
	delay   map[Direction]time.Duration
	changed chan struct{} // closed and replaced at each change
}

// NewConditions returns the conditions of a healthy network.
func NewConditions() *Conditions {
	return &Conditions{
		cut: map[Direction]bool{}, severed: map[Direction]bool{}, delay: map[Direction]time.Duration{},
		changed: make(chan struct{}),
	}
}

// change runs f and wakes those that wait.
func (c *Conditions) change(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
	close(c.changed)
	c.changed = make(chan struct{})
}

// SetCut cuts or restores directions. Nothing arrives through a cut direction, and neither end gets an error. With
// sever, connections are reset instead, including new ones.
func (c *Conditions) SetCut(cut, sever bool, ds ...Direction) {
	c.change(func() {
		for _, d := range ds {
			c.cut[d], c.severed[d] = cut, cut && sever
		}
	})
}

// SetDelay delays all traffic in these directions.
func (c *Conditions) SetDelay(d time.Duration, ds ...Direction) {
	c.change(func() {
		for _, one := range ds {
			c.delay[one] = d
		}
	})
}

// Heal removes all cuts and delays.
func (c *Conditions) Heal() {
	c.change(func() { clear(c.cut); clear(c.severed); clear(c.delay) })
}

// Delay returns the delay of a direction.
func (c *Conditions) Delay(d Direction) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.delay[d]
}

// IsCut reports whether a direction is cut.
func (c *Conditions) IsCut(d Direction) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.cut[d]
}

// IsSevered reports whether the connections of a direction are broken. A connection needs both directions.
func (c *Conditions) IsSevered(d Direction) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.severed[d] || c.severed[d.Reverse()]
}

// wait returns true once a direction is not cut, and false if stop is closed before that.
func (c *Conditions) wait(d Direction, stop <-chan struct{}) bool {
	for {
		c.mu.Lock()
		cut, changed := c.cut[d], c.changed
		c.mu.Unlock()
		if !cut {
			return true
		}
		select {
		case <-changed:
		case <-stop:
			return false
		}
	}
}
