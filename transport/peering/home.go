package peering

import (
	"slices"

	"github.com/holdfast-db/holdfast/transport"
)

// ownURLsMax bounds the URLs that dialers can add to a process's home.
const ownURLsMax = 64

// inbound reports whether the peer has reached this process by dialing a URL.
func (c *Conn) inbound() bool { return !c.Dialed && c.direct() }

// dialedAtHome reports whether a peer's dial confirms this process. Any URL will do for a connection that isn't duplex,
// because only a duplex connection carries the reports that the stricter rule needs.
func (t *Table) dialedAtHome() bool {
	return slices.ContainsFunc(t.Conns(), func(c *Conn) bool {
		return c.inbound() && (!c.Duplex || t.home.Includes(c.Peer.Dialed))
	})
}

// tryOtherURL drops a dialed connection that has left its process unconfirmed, once for each further listed URL, and
// makes Route put that URL first. A member with several URLs may be at home at only some of them.
func (t *Table) tryOtherURL(p *peer) {
	c := p.best((*Conn).atAddress)
	if c == nil || !c.heard || len(p.route.Listed) < 2 {
		return
	}
	if p.triedFor != c.Peer.Process() {
		p.triedFor, p.tried = c.Peer.Process(), []string{c.URL}
	}
	p.nextURL = ""
	i := slices.IndexFunc(p.route.Listed, func(u string) bool { return !slices.Contains(p.tried, u) })
	if i >= 0 && c.theirs.State == Unconfirmed {
		p.nextURL = p.route.Listed[i]
		p.tried = append(p.tried, p.nextURL)
		t.close(p, c)
		t.emit(Effect{Kind: Dial, Peer: p.id})
	}
}

// updateHome makes the URLs at which a confirmed process was dialed the home of its data directory. An advertised URL
// proves nothing, because the process may advertise a machine on which a copy will run. An earlier URL stays while it is
// listed, so that members can return there together.
func (t *Table) updateHome() {
	if t.state != Confirmed || len(t.listed) == 0 {
		return
	}
	urls := slices.Clone(t.own)
	for _, u := range t.listed {
		if t.home.Includes(u) && !t.home.Reserved {
			urls = append(urls, u)
		}
	}
	if len(urls) == 0 {
		urls = transport.DigestURLs("") // a home without URLs would include every URL
	}
	slices.Sort(urls)
	t.home = transport.Home{URLs: slices.Compact(urls)}
}

// Home returns the value of Config.Home for the next start. stopped is true once this process can send no more
// frames. If the member is listed elsewhere by then, the home passes to the listed URLs. A copy with that home was
// made after the original had stopped, and a dial at the old URL no longer confirms the original.
func (t *Table) Home(stopped bool) transport.Home {
	if stopped && t.state == Confirmed && len(t.listed) > 0 && !slices.ContainsFunc(t.listed, t.home.Includes) {
		return transport.Home{URLs: t.listed, Reserved: true}
	}
	return t.home
}
