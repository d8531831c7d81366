// The clients in the drawing: each stands below the ring, and its requests and responses travel on a route to a member.

/** @import {Actions, Ask, Scene} from "./types.js" */
/** @import {Layout, Point} from "./layout.js" */
import {isPending, resultOf} from "./clients.js";
import {button, el, svg, update} from "./dom.js";
import {tripsOf} from "./film.js";
import {named} from "./highlight.js";
import {onRoute, placed} from "./layout.js";

const CLIENTS_MAX = 6;

/** A request in the fewest words. @param {Ask} a */
const briefOf = (a) => a.text.replace(/^(writes|asks to) /, "").replace(/^(read|delete|compact)s (at revision )?(\S+).*/, "$1 $3");

/** @param {Ask} a @param {number} time */
const stateOf = (a, time) => (isPending(a, time) ? "pending" : a.answer);

export class Routes {
  /** @param {Actions} actions */
  constructor(actions) {
    this.actions = actions;
    this.lines = svg("g", {"data-part": "clients"});
    this.clients = el("div", {"data-part": "clients", "aria-hidden": "true"});
    this.messages = el("div", {"data-part": "clients", "aria-hidden": "true"});
    /** @type {Map<Ask, Point[]>} */
    this.routes = new Map();
  }

  /**
   * @param {Scene} scene
   * @param {Layout} layout
   * @param {Ask[]} current the requests that are pending, or whose result is recent
   */
  draw({film, time}, layout, current) {
    // Every client of the run has its own place, so that no client moves when another appears.
    const names = film.clients.length > CLIENTS_MAX ? [...film.clients.slice(0, CLIENTS_MAX - 1), "Others"] : film.clients;
    const slotOf = (/** @type {Ask} */ a) => Math.min(film.clients.indexOf(a.by || "Client"), names.length - 1);
    const width = Math.min(Math.max(21, ...names.map((name) => 2.6 * name.length + 4)), 27, 100 / names.length);
    const placeOf = (/** @type {number} */ slot) => layout.client(slot, names.length, width);
    // A route ends with the member's process, although the client may still wait.
    const asks = current.filter((a) => layout.points.has(a.node) && !film.lives.get(a.node)?.some((l) => !l.up && a.at < l.at && l.at <= time));
    this.routes = new Map(asks.map((a) => [a, layout.route(placeOf(slotOf(a)), a.node)]));
    const latest = new Map(asks.map((a) => [`${slotOf(a)} ${a.node}`, a]));
    update(this.lines, [...latest.values()].map((a) => svg("polyline", {
      class: `route ${stateOf(a, time)}`, "data-node": a.node, points: this.routes.get(a)?.map((p) => `${p.x.toFixed(1)},${p.y.toFixed(1)}`).join(" "),
    })));
    update(this.clients, names.flatMap((name, i) => {
      const ask = current.findLast((a) => slotOf(a) === i), style = `${placed(placeOf(i))};width:${(width - 0.6).toFixed(2)}cqw`;
      const label = el("b", {style: `font-size:min(1em, ${(1.4 * width / Math.max(1, name.length)).toFixed(2)}cqw)`}, name);
      if (!ask) return film.asked.some((a) => a.by && a.at <= time && slotOf(a) === i) ? [el("span", {class: "client", style, ...named(`client ${name}`)}, label)] : [];
      return [button(`client-${film.asked.indexOf(ask)}`, () => this.actions.select({kind: "ask", ask}), {class: `client ${stateOf(ask, time)}`, style, tabindex: -1, ...named(`client ${name}`)},
        label, el("small", {}, resultOf(ask, time).replace("outcome ", "")))];
    }));
  }

  /** Draws the requests and responses that are under way. @param {number} time */
  animate(time) {
    update(this.messages, [...this.routes].flatMap(([ask, route]) => tripsOf(ask).filter((t) => t.sent <= time && time < t.arrives).map((t) => {
      const part = 0.04 + 0.92 * (time - t.sent) / (t.arrives - t.sent);
      return el("span", {class: `letter ${t.response ? "response" : "request"}`, style: placed(onRoute(route, t.response ? 1 - part : part))},
        t.response ? ask.value ?? resultOf(ask, ask.answered) : briefOf(ask));
    })));
  }

  /** Forgets the elements that refer to the requests of the previous run. */
  reset() { this.clients.replaceChildren(); }
}
