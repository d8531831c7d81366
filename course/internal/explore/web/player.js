// The cursor in a run. Playback is not linear: in a lesson, a message of 200 µs and an election timeout of 300 ms each
// take about a second on the screen.

import {upTo} from "./film.js";

const SCENE = 7000; // ms on the screen between two steps of a narration or of a script, at most
const LEAD = 3000; // ms on the screen before a script's first fault, at most
const TRIP = 900; // ms on the screen for a message between a named client and a member, at least

/** @typedef {(µs: number) => number} Pace the ms on the screen for the time between two moments */

/** @type {Pace} slow motion at a constant rate, for the sandbox */
export const steady = (µs) => µs / 60;

/** @type {Pace} slow for messages, and fast for idle time */
export const elastic = (µs) => Math.min(µs * 4.5, 500 + Math.min(µs / 300, 1000));

const same = (/** @type {number} */ t) => t;

/** Maps a value between two ascending lists, linearly between their items. @param {number} value @param {number[]} from @param {number[]} to */
function interpolate(value, from, to) {
  const i = upTo(from, value, same) - 1;
  if (i < 0) return to[0];
  if (i === from.length - 1) return to[i];
  return to[i] + (to[i + 1] - to[i]) * (value - from[i]) / (from[i + 1] - from[i]);
}

/**
 * Speeds up a script without narration, whose background clients would otherwise take hours.
 * @param {number[]} durations the ms on the screen before each moment; changed in place
 * @param {import("./film.js").Film} film
 */
function condense(durations, film) {
  const limit = (/** @type {number} */ from, /** @type {number} */ to, /** @type {number} */ most) => {
    const [first, end] = [from, to].map((time) => upTo(film.moments, time, same));
    const total = durations.slice(first, end).reduce((sum, ms) => sum + ms, 0);
    if (total <= most) return;
    for (let i = first; i < end; i++) durations[i] *= most / total;
  };
  const steps = [film.begins, ...film.notes.filter((n) => n.kind === "step").map((n) => n.at), film.ends];
  for (let i = 1; i < steps.length; i++) limit(steps[i - 1], steps[i], SCENE);
  limit(film.begins, film.firstFault ?? film.begins, LEAD);
}

export class Player {
  /** @param {() => void} moved @param {() => void} rested is called when the cursor comes to rest */
  constructor(moved, rested) {
    this.moved = moved;
    this.rested = rested;
    this.moments = [0];
    /** The position of each moment: the ms of playback before it. */
    this.positions = [0];
    /** @type {number[]} the times at which playback pauses */
    this.stops = [];
    this.time = 0;
    this.speed = 1;
    this.playing = false;
    this.frame = 0;
  }

  /** @param {import("./film.js").Film} film @param {number[]} stops @param {Pace} pace @param {number} time */
  load(film, stops, pace, time) {
    this.moments = film.moments.length ? film.moments : [0];
    const between = (/** @type {number} */ from, /** @type {number} */ to) => Math.max(pace(to - from), TRIP * (to - from) / film.tripAt(from));
    const durations = this.moments.map((t, i) => (i ? between(this.moments[i - 1], t) : 0));
    if (film.unnarrated) condense(durations, film);
    let position = 0;
    this.positions = durations.map((ms) => position += ms);
    this.stops = stops;
    this.go(time);
  }

  get ends() { return this.moments[this.moments.length - 1]; }
  get length() { return this.positions[this.positions.length - 1] || 1; }

  /** @param {number} time */
  positionOf(time) { return interpolate(time, this.moments, this.positions); }

  /** @param {number} position */
  timeAt(position) { return interpolate(position, this.positions, this.moments); }

  /** @param {number} time */
  go(time) {
    this.time = Math.min(Math.max(time, this.moments[0]), this.ends);
    this.moved();
  }

  /** Pauses at a time. The time is a whole µs, as in the page's address. */
  rest(time = this.time) {
    this.playing = false;
    cancelAnimationFrame(this.frame);
    this.go(Math.floor(time));
    this.rested();
  }

  /** Moves to the next or previous moment. @param {1 | -1} way */
  step(way) { this.rest(this.#neighbor(this.moments, way)); }

  /** Moves to the next or previous stop. @param {1 | -1} way */
  jump(way) { this.rest(this.#neighbor(this.stops, way)); }

  /** @param {number[]} times @param {1 | -1} way */
  #neighbor(times, way) {
    return way > 0 ? times.find((t) => t > this.time) ?? this.ends : times.findLast((t) => t < this.time) ?? times[0] ?? 0;
  }

  /** Plays up to the next stop. */
  play() {
    if (this.playing) return;
    this.playing = true;
    if (this.time >= this.ends) this.time = this.moments[0];
    const stop = this.stops.find((t) => t > this.time) ?? Infinity;
    const hurry = stop < Infinity ? Math.max(1, (this.positionOf(stop) - this.positionOf(this.time)) / SCENE) : 1;
    let last = performance.now();
    const frame = (/** @type {number} */ now) => {
      const to = this.timeAt(this.positionOf(this.time) + Math.min(Math.max(now - last, 0), 100) * this.speed * hurry);
      last = now;
      if (to >= Math.min(stop, this.ends)) {
        this.rest(Math.min(stop, this.ends));
        return;
      }
      this.frame = requestAnimationFrame(frame);
      this.go(Math.max(to, this.time));
    };
    this.frame = requestAnimationFrame(frame);
    this.moved();
  }

  toggle() {
    if (this.playing) this.rest();
    else this.play();
  }
}
