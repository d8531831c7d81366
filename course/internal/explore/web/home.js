// The home page: what the explorer is, the lessons in order, and the other scenarios by subject.

/** @import {Tale} from "./types.js" */
import {addressOf} from "./address.js";
import {$, el} from "./dom.js";

const TITLE = "Holdfast explorer";

/** @param {Tale} tale */
const link = (tale) => el("a", {href: addressOf({story: tale.name}), title: `holdfast explore ${tale.name}`}, tale.title);

/** @param {string} group @param {Tale[]} lessons */
function part(group, lessons) {
  const [{lesson, lab}] = lessons;
  return el("section", {}, el("h3", {}, group, " ", el("small", {}, lab ? `before the lab “${lab}”` : "optional")),
    el("ol", {start: lesson}, ...lessons.map((t) => el("li", {}, link(t), el("p", {}, t.summary || "")))));
}

/** @param {string} group @param {Tale[]} scenarios */
const subject = (group, scenarios) => el("section", {}, el("h3", {}, group), el("ul", {}, ...scenarios.map((t) => el("li", {}, link(t)))));

/** @param {Tale[]} tales @param {(group: string, tales: Tale[]) => HTMLElement} section */
const sections = (tales, section) => [...Map.groupBy(tales, (t) => t.group)].map(([group, list]) => section(group, list));

export class Home {
  /** The position to which a user returns from a run. */
  #scrolled = 0;

  /** @param {Tale[]} tales in the order of the page */
  list(tales) {
    $("lessons").replaceChildren(...sections(tales.filter((t) => t.lesson), part));
    $("scenarios").replaceChildren(...sections(tales.filter((t) => !t.lesson), subject));
  }

  /** Shows the home page instead of a run. */
  show() {
    if (!$("home").hidden) return;
    document.title = TITLE;
    $("title").textContent = TITLE;
    $("to-home").hidden = true;
    $("run").hidden = true;
    $("home").hidden = false;
    scrollTo(0, this.#scrolled);
  }

  /** Makes way for a run. */
  hide() {
    if (!$("run").hidden) return;
    this.#scrolled = scrollY;
    $("home").hidden = true;
    $("run").hidden = false;
    scrollTo(0, 0);
  }
}
