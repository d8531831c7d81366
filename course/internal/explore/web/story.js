// The narration: a lesson's steps and questions, its rule, and the result of the run.

/** @import {Film} from "./film.js" */
/** @import {Actions, Note} from "./types.js" */
import {$, button, el, setText, update} from "./dom.js";
import {upTo} from "./film.js";
import {nameOfRule} from "./words.js";

const SANDBOX = "This cluster runs Holdfast's production code in slow motion. Select a member or click a link to inject a fault. Rewind and act again to start another branch.";
const PAPER = "Pre-vote and CheckQuorum are off, as in Figure 2 of the Raft paper: a member that times out starts a new term at once, and a leader steps down only when it sees a higher term.";

/** A narration whose texts have at most this many characters is set in large type. */
const SHORT = 120;

/** A paragraph of the introduction of a scenario in the library (sim/scenarios/README.md). */
const LABELED = /^(What happens|What to watch|Why it matters): (.*)/s;

/** The labeled paragraphs of a scenario's first comment, as items of a description list. @param {Film} film */
function labeledParagraphs({run}) {
  const matches = (run.about || "").split("\n\n").map((paragraph) => LABELED.exec(paragraph)).filter((m) => m !== null);
  return matches.map(([, label, text]) => el("div", {}, el("dt", {}, label), el("dd", {}, text)));
}

/** The time from which the user's actions have changed a scenario. @param {Film} film */
function changedAt({request, freeFrom, notes}) {
  if (request.sandbox || request.seed) return Infinity;
  return Math.min(freeFrom, notes.find((n) => n.kind === "step" && request.do?.includes(n.text))?.at ?? Infinity);
}

export class Story {
  /** @param {Actions} actions */
  constructor(actions) {
    this.actions = actions;
    /** @type {Map<Note, number>} the user's answers; -1 if the right one was only revealed */
    this.given = new Map();
    /** @type {Note | undefined} the question on the screen, until its answer is shown */
    this.open = undefined;
    this.changedAt = Infinity;
    /** The text that last came into view. */
    this.presented = "";
  }

  /** @param {Film} film */
  load(film) {
    const {rule, lesson} = film.run;
    this.given.clear();
    this.changedAt = changedAt(film);
    $("answers").replaceChildren();
    $("about").replaceChildren(...labeledParagraphs(film));
    $("story").classList.toggle("brief", !film.beats.length);
    $("story").classList.toggle("large", !film.manual && film.beats.length > 0 && film.beats.every((b) => b.text.length <= SHORT));
    $("rule").hidden = !rule;
    $("rule").replaceChildren(film.withoutRule ? "Restore the rule " : "Remove the rule ", el("small", {}, rule ? `“${nameOfRule(rule)}”` : ""));
    $("rule").title = rule?.Text ?? "";
    // The user's actions and the moment stay, so that both runs can be compared. Without actions, the lesson starts over.
    const restart = this.changedAt === Infinity ? {t: undefined} : {};
    $("rule").onclick = () => this.actions.change({bug: film.withoutRule ? undefined : rule?.Bug, ...film.request.story ? {text: undefined} : {}, ...restart, select: undefined});
    $("removed").hidden = !film.withoutRule;
    $("removed").textContent = `Rule removed: ${rule?.Text}`;
    $("story").classList.toggle("without", film.withoutRule);
    $("return").textContent = `Back to the ${lesson ? "lesson" : "scenario"}`;
    $("return").onclick = () => this.actions.change({acts: undefined, do: undefined, t: film.beats.findLast((b) => b.at <= this.changedAt)?.at ?? this.changedAt});
  }

  /** Shows the answer to the question on the screen, and reports whether there was one to show. */
  reveal() {
    if (!this.open) return false;
    this.given.set(this.open, -1);
    this.actions.redraw();
    return true;
  }

  /** @param {Film} film @param {number} time @param {boolean} playing @param {boolean} more another lesson follows */
  draw(film, time, playing, more) {
    const {run, beats, request} = film, changed = time >= this.changedAt, over = time >= film.ends;
    const step = changed ? 0 : upTo(beats, time, (b) => b.at), beat = beats[step - 1], narrated = beats.length > 0 && !changed;
    setText($("tell"), changed ? stopped(film) : beat ? beat.text : request.sandbox && !run.protocol ? (request.paper ? PAPER : SANDBOX) : introduction(film));
    $("about").hidden = changed || Boolean(beat);
    // A step's text describes one moment. At other moments it is dimmed.
    $("tell").classList.toggle("past", Boolean(beat) && time !== beat.at);
    this.open = beat?.answers && time === beat.at && !this.given.has(beat) ? beat : undefined;
    update($("answers"), beat?.answers ? this.#answers(beat, beat.answers) : []);
    setText($("correction"), beat?.corrections?.[this.given.get(beat) ?? -1] || "");
    const [verdict, failed] = verdictAt(film, time, changed);
    setText($("verdict"), verdict);
    $("verdict").classList.toggle("failed", failed);
    $("story").classList.toggle("changed", changed);
    $("return").hidden = !changed;
    $("next").hidden = changed;
    $("previous").hidden = !narrated;
    setText($("next"), this.open ? "Answer" : over ? (run.more ? "Continue" : more ? "Next lesson" : "Start over") : narrated ? "Next" : playing ? "Pause" : "Play");
    setText($("step"), beat && this.changedAt === Infinity ? `Step ${step} of ${beats.length}` : "");
    // In a narrow window the user may have scrolled away from the text, while the step buttons stay in reach.
    const text = beat?.at === time ? `${beat.text} ${this.given.get(beat)}` : time === this.changedAt ? stopped(film) : "";
    if (text && text !== this.presented) $("words").scrollIntoView({block: "nearest"});
    this.presented = text;
  }

  /** @param {Note} beat @param {string[]} answers */
  #answers(beat, answers) {
    const given = this.given.get(beat);
    return answers.map((text, i) => {
      const right = i === (beat.right || 0), marked = given !== undefined && (right || i === given);
      return button(`answer-${beat.at}-${i}`, () => {
        this.given.set(beat, i);
        this.actions.redraw();
        $("next").focus();
      }, {class: marked ? (right ? "right" : "wrong") : undefined, "aria-pressed": String(given === i)}, marked ? `${right ? "✓" : "✗"} ${text}` : text);
    });
  }
}

/** @param {Film} film */
function stopped({freeFrom, run}) {
  if (freeFrom === Infinity) return "Your action changed the run, so the narration has stopped.";
  return `Your action changed the run, so the ${run.lesson ? "narration" : "scenario"} has stopped. The cluster now runs without a script: press Play to see the consequences, or act again.`;
}

/** The text before the first step of the narration, or of a run without narration. @param {Film} film */
function introduction({run, request}) {
  if (run.lesson) return run.title;
  if (run.protocol && request.sandbox) return "Select a member or click a link to inject a fault. Rewind and act again to start another branch.";
  if (run.protocol && run.failure) return "The run ends at a failed check. Press ← to step back through the events that led to the failure.";
  if (request.seed) return run.failure ? "A check fails in this random run. A red mark on the timeline shows the failure, and playback stops there." : "This run has random settings, clients and faults.";
  if (LABELED.test(run.about || "")) return "";
  return run.about ? `About this scenario: ${run.about.split("\n\n")[0].replaceAll("\n", " ")}` : run.title;
}

/** The line below the narration, and whether it reports a failure. @param {Film} film @param {number} time @param {boolean} changed @returns {[string, boolean]} */
function verdictAt(film, time, changed) {
  const {run} = film, over = time >= film.ends;
  if (over && !changed && run.violated) return [run.violated, true];
  const narratesFailure = film.withoutRule && !changed && !film.evidence(time);
  const failure = narratesFailure ? undefined : film.notes.find((n) => n.kind === "failure" && (n.what !== "scenario" || n.at < film.freeFrom && !changed) && n.at <= time);
  if (failure) return [failure.what === "scenario" ? failure.text : `A check failed. ${failure.text}`, true];
  if (time >= film.freeFrom) return [freeVerdict(film, time), false];
  if (!over || changed || run.more) return ["", false];
  if (run.rule && !run.bug && !run.failure) return [`The rule: ${run.rule.Text}`, false];
  if (narratesFailure) return ["", false];
  return [run.summary, Boolean(run.failure)];
}

/** Reports an action without an effect, or the end of a run without a script. @param {Film} film @param {number} time */
function freeVerdict(film, time) {
  const [note] = film.before(time, (n) => n.at >= film.freeFrom && (n.kind === "action" || n.kind === "step" || n.kind === "failure"), 1);
  const text = note?.kind === "failure" ? note.reason || note.text : "", action = /^line \d+, "at \S+ (.*?)": (.*)/.exec(text);
  if (action?.[1].startsWith("rot ")) return "Nothing was corrupted: this member's WAL has no batch that is known to be synced.";
  if (action) return `"${action[1]}" had no effect: ${action[2]}.`;
  if (text.includes("unavoidable fork")) return "The simulation stops here: the disks have lost more than Raft can tolerate. Rewind to continue.";
  return time >= film.ends ? "The simulated time ends here. Rewind to continue." : "";
}
