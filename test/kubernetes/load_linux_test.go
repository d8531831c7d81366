package kubernetes

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

const (
	writers         = 8
	objectsOfWriter = 200
	configMaps      = "/api/v1/namespaces/default/configmaps"
)

// object is a ConfigMap, and objects a list of them.
type (
	object struct {
		Metadata struct {
			Name string `json:"name"`
		} `json:"metadata"`
		Data map[string]string `json:"data"`
	}
	objects struct {
		Metadata struct{ ResourceVersion string }
		Items    []object
	}
)

func newObject(name, value string) (o object) {
	o.Metadata.Name, o.Data = name, map[string]string{"value": value}
	return o
}

// values are those of the objects that the writers made; the controllers make others.
func (l objects) values() map[string]string {
	values := map[string]string{}
	for _, o := range l.Items {
		if strings.HasPrefix(o.Metadata.Name, "load-") {
			values[o.Metadata.Name] = o.Data["value"]
		}
	}
	return values
}

func list(p *plane) objects {
	p.t.Helper()
	l, err := tryList(p)
	if err != nil {
		p.t.Fatal(err)
	}
	return l
}

func tryList(p *plane) (l objects, err error) {
	text, err := p.call("GET", configMaps, nil)
	if err != nil {
		return l, err
	}
	return l, json.Unmarshal(text, &l)
}

// writeWhileMembersFail creates objects, changes each and deletes some. Meanwhile every member is killed in turn, so the
// leader is one of them. It returns the values that have to be there then.
func writeWhileMembersFail(p *plane, store *proc.Cluster) map[string]string {
	p.t.Helper()
	written := map[string]string{}
	var lock sync.Mutex
	var group sync.WaitGroup
	for w := range writers {
		group.Go(func() {
			own := map[string]string{}
			for i := range objectsOfWriter {
				name := fmt.Sprintf("load-%d-%d", w, i)
				insist(p, "POST", configMaps, newObject(name, "created"), http.StatusConflict)
				insist(p, "PATCH", configMaps+"/"+name, newObject(name, "changed"), 0)
				own[name] = "changed"
				if i%4 == 0 {
					insist(p, "DELETE", configMaps+"/"+name, nil, http.StatusNotFound)
					delete(own, name)
				}
			}
			lock.Lock()
			defer lock.Unlock()
			maps.Copy(written, own)
		})
	}
	for _, m := range store.Members {
		time.Sleep(time.Second)
		if err := m.Kill(); err != nil {
			p.t.Error(err)
		}
		time.Sleep(time.Second)
		if err := m.Restart(p.t.Context()); err != nil {
			p.t.Error(err)
		}
	}
	group.Wait()
	return written
}

// insist repeats a request that failed, as clients do while the store elects a leader. A repeated one may find its own
// effect: done is the status that says so.
func insist(p *plane, method, path string, body any, done int) {
	for deadline := time.Now().Add(30 * time.Second); ; time.Sleep(100 * time.Millisecond) {
		_, err := p.call(method, path, body)
		if refused, ok := errors.AsType[status](err); err == nil || ok && refused.code == done {
			return
		}
		if time.Now().After(deadline) {
			p.t.Errorf("%s %s: %v", method, path, err)
			return
		}
	}
}

// follower has a copy of the objects by a watch, as every controller does.
type follower struct {
	sync.Mutex
	copy map[string]object
}

// follow lists, watches from the list's revision on, and begins again when the watch ends.
func follow(p *plane) *follower {
	f := &follower{copy: map[string]object{}}
	go func() {
		for p.t.Context().Err() == nil {
			if l, err := tryList(p); err == nil {
				f.replace(l)
				f.watch(p, l.Metadata.ResourceVersion)
			}
			time.Sleep(100 * time.Millisecond)
		}
	}()
	return f
}

// watch returns when the watch ends.
func (f *follower) watch(p *plane, revision string) {
	events, err := p.open(p.t.Context(), "GET", configMaps+"?watch=1&resourceVersion="+revision, nil)
	if err != nil {
		return
	}
	defer events.Close()
	for d := json.NewDecoder(events); ; {
		var event struct {
			Type   string
			Object object
		}
		if err := d.Decode(&event); err != nil || event.Type == "ERROR" {
			return
		}
		f.Lock()
		f.copy[event.Object.Metadata.Name] = event.Object
		if event.Type == "DELETED" {
			delete(f.copy, event.Object.Metadata.Name)
		}
		f.Unlock()
	}
}

func (f *follower) replace(l objects) {
	f.Lock()
	defer f.Unlock()
	clear(f.copy)
	for _, o := range l.Items {
		f.copy[o.Metadata.Name] = o
	}
}

func (f *follower) values() map[string]string {
	f.Lock()
	defer f.Unlock()
	var l objects
	for _, o := range f.copy {
		l.Items = append(l.Items, o)
	}
	return l.values()
}
