// The bug hunt: a run of a build in which something is wrong, some suspects, a hint, and the answer.

/** @import {Catch, Run} from "./types.js" */
/** @import {Hunt} from "./source.js" */
import {$, el} from "./dom.js";

export class Hunting {
  /**
   * @param {Hunt} hunt
   * @param {(run: Run) => void} show
   */
  constructor(hunt, show) {
    /** @type {Run | undefined} the run with a bug that the page shows */
    this.run = undefined;
    this.busy = false;
    $("hunt").hidden = false;
    this.#button("hunt-begin", "Building the simulator with a bug, and running it until a check fails. This can take a minute…", async () => {
      const found = await hunt.begin();
      show(found);
      this.#suspect(found);
      return "Press Play to run up to the failure. The Replay tab has the details of the failed check.";
    });
    const asked = () => ({seed: this.run?.seed, bug: this.run?.bug, faults: this.run?.faults});
    this.#button("hunt-hint", "Removing faults one at a time, as long as the check still fails…", () => hunt.hint(asked()));
    this.#button("hunt-reveal", "…", () => hunt.reveal(asked()));
  }

  /** Who comes by a link can ask for the hint, too. @param {Run} run */
  load(run) {
    this.run = run;
    $("suspects").replaceChildren();
    $("hunt-text").hidden = true;
    $("hunt-hint").hidden = $("hunt-reveal").hidden = !run.bug || Boolean(run.lesson) || !run.failure;
  }

  /** @param {string} id @param {string} words @param {() => Promise<string>} work */
  #button(id, words, work) {
    $(id).addEventListener("click", async () => {
      if (this.busy) return;
      this.#say(words, true);
      try {
        this.#say(await work());
      } catch (e) {
        this.#say(e instanceof Error ? e.message : String(e));
      }
    });
  }

  /** @param {string} words */
  #say(words, busy = false) {
    const text = $("hunt-text");
    text.hidden = !words;
    text.textContent = words;
    this.busy = busy;
    $("hunt").setAttribute("aria-busy", String(busy));
  }

  /** @param {Catch} found */
  #suspect(found) {
    $("suspects").replaceChildren(...found.suspects.map((name, i) => {
      const right = i === found.right;
      const button = el("button", {type: "button", onclick: () => {
        button.className = right ? "right" : "wrong";
        button.textContent = `${right ? "✓" : "✗"} ${name}`;
      }}, name);
      return button;
    }));
  }
}
