package driver

import (
	"testing"

	"github.com/holdfast-db/holdfast/member/replica"
)

// TestMailboxCharges: of all who add to a mailbox, one sees to it until it is emptied.
func TestMailboxCharges(t *testing.T) {
	m := newMailbox()
	ev := replica.TickEvent{}
	m.addLazy(ev)
	if !m.add(ev) {
		t.Error("nobody sees to an event beside one that was left")
	}
	if m.add(ev) || m.submit(&replica.Request{}) {
		t.Error("two see to one mailbox")
	}
	if events, requests, _ := m.take(false); len(events) != 3 || len(requests) != 1 {
		t.Errorf("%d events, %d requests", len(events), len(requests))
	}
	if !m.submit(&replica.Request{}) {
		t.Error("nobody sees to what comes after")
	}
	select {
	case <-m.wake:
		t.Error("the owner is woken by what others see to")
	default:
	}
	m.put(ev)
	<-m.wake
}

// TestMailboxKeepsLongEvents: what may take long is taken by the owner, also if others were about to
// take something short: a peer's reader, or the ticker.
func TestMailboxKeepsLongEvents(t *testing.T) {
	m := newMailbox()
	ev := replica.TickEvent{}
	m.add(ev)
	m.put(ev)
	if _, _, ok := m.take(false); ok {
		t.Error("others take what may take long")
	}
	if m.add(ev) {
		t.Error("others see to what waits for the owner")
	}
	<-m.wake
	if events, _, _ := m.take(true); len(events) != 3 {
		t.Errorf("the owner takes %d events", len(events))
	}
	m.add(ev)
	if events, _, ok := m.take(false); !ok || len(events) != 1 {
		t.Errorf("later others take %d events, %t", len(events), ok)
	}
}

// An event that can wait until the next tick must wake an actor that would sleep through that tick.
func TestLazyEventWakesSleepingActor(t *testing.T) {
	m := newMailbox()
	ev := replica.TickEvent{}
	if m.addLazy(ev) || m.sleep() {
		t.Error("an actor that is awake was signaled, or may sleep although an event is queued")
	}
	m.take(true)
	if !m.sleep() {
		t.Error("an actor may not sleep although its mailbox is empty")
	}
	m.take(true) // a step without events doesn't end the sleep
	if !m.addLazy(ev) {
		t.Fatal("the sleeping actor was not signaled")
	}
	m.take(true)
	if m.addLazy(ev) {
		t.Error("the actor was signaled although its sleep had ended")
	}
}
