// The search of the last lesson (search.go): its button, its progress and its result.

/** @import {Film} from "./film.js" */
/** @import {Source} from "./source.js" */
/** @import {Actions, Searched} from "./types.js" */
import {$, el, setText} from "./dom.js";
import {textOf} from "./message.js";

/** Neither source of runs reports progress, so the page repeats the search with growing budgets of states. */
const FIRST_BUDGET = 2000, GROWTH = 4, LAST_BUDGET = 3e6;
const DEPTH_MS = 150; // the least time for which the page shows each depth

export class Searching {
  /** @param {Source} source @param {Actions} actions @param {MediaQueryList} still the user prefers no animation */
  constructor(source, actions, still) {
    this.source = source;
    this.actions = actions;
    this.still = still;
    this.button = /** @type {HTMLButtonElement} */ ($("search-begin"));
    /** @type {Film | undefined} the run on the page; another run abandons the search */
    this.film = undefined;
  }

  /** @param {Film} film */
  load(film) {
    this.film = film;
    $("search").hidden = film.request.story !== "search" || Boolean(film.request.text);
    $("depths").replaceChildren();
    this.#offer("Search", "Each bar will count the new states after one more step.", () =>
      this.#search(film).catch((e) => this.#offer("Search", textOf(e), () => this.load(film))));
  }

  /** @param {string} label @param {string} status @param {() => void} onclick */
  #offer(label, status, onclick) {
    Object.assign(this.button, {textContent: label, onclick});
    setText($("searched"), status);
    $("search").setAttribute("aria-busy", "false");
  }

  /** @param {Film} film */
  async #search(film) {
    this.#offer("Searching…", "", () => {});
    $("search").setAttribute("aria-busy", "true");
    for (let states = FIRST_BUDGET, depth = 1; states < LAST_BUDGET; states *= GROWTH, depth--) {
      const found = /** @type {Searched} */ ((await this.source.play({...film.request, states})).searched);
      for (; depth <= found.states.length && this.film === film; depth++) {
        drawDepths(found.states.slice(0, depth));
        await new Promise((resolve) => setTimeout(resolve, this.still.matches ? 0 : DEPTH_MS));
      }
      if (this.film !== film) return;
      const count = found.states.at(-1)?.toLocaleString("en");
      if (found.counterexample) {
        $("depths").lastElementChild?.classList.add("failed");
        return this.#offer("Show the counterexample", `A check fails after ${found.states.length} more steps. The search visited ${count} states.`,
          () => this.actions.change({text: found.counterexample, t: film.ends, select: undefined}));
      }
      if (found.complete) return this.#offer($("rule").textContent || "", `Complete within these bounds: no check fails in ${count} states.`, () => $("rule").click());
    }
    throw new Error("The search did not finish.");
  }
}

/** @param {number[]} states the total up to each depth */
function drawDepths(states) {
  const added = states.map((total, i) => total - (states[i - 1] || 0)), most = Math.max(...added);
  $("depths").replaceChildren(...added.map((count, i) => el("span", {title: `${count} states`}, el("i", {style: `height:${80 * count / most}%`}), String(i + 1))));
  setText($("searched"), `Step ${states.length}: ${states.at(-1)?.toLocaleString("en")} states`);
}
