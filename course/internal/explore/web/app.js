// The page: it requests a run, and draws the run at the cursor.

/** @import {Actions, Frame, Run, Scene, Tale, Thing} from "./types.js" */
/** @import {Place} from "./address.js" */
import {addressOf, keyOf, readAddress, requestOf, thingOf, untilAfter} from "./address.js";
import {drawClients} from "./clients.js";
import {$, clock, el, setText} from "./dom.js";
import {Film, isCut, timeOfAct, upTo} from "./film.js";
import {keepFocus} from "./focus.js";
import {Hand} from "./hand.js";
import {highlight} from "./highlight.js";
import {Home} from "./home.js";
import {Hunting} from "./hunt.js";
import {Inspector} from "./inspector.js";
import {hideMessage, showError, showProgress, showsProgress} from "./message.js";
import {Ring} from "./network.js";
import {Panels} from "./panels.js";
import {Player, elastic, steady} from "./player.js";
import {Searching} from "./search.js";
import {findSource} from "./source.js";
import {Story} from "./story.js";

const source = await findSource();

/** @type {Place} what the page shows */
let place = {};
/** @type {Place | undefined} what the page is loading */
let loading;
let loader = new AbortController(); // ends the requests for that place
/** @type {Film | undefined} */
let film;
/** @type {number[] | undefined} one side of a partition, while the user chooses it */
let marked;
/** @type {Tale[]} */
let lessons = [];
let resumes = false; // playback will resume when the run has loaded
let pointing = false; // the pointer, not the Tab key, has moved the focus last
let drawn = -1; // the moment on the screen
let extended = 0; // the end of the run that was last requested ahead

/** @type {Actions} */
const actions = {
  select, act, redraw,
  pause: () => player.rest(),
  view: (view) => amend({view}),
  change: (change) => {
    const wanted = {...here(), ...change};
    show({...wanted, until: wanted.sandbox || wanted.acts?.length ? untilAfter(wanted, Math.max(player.time, ...(wanted.acts || []).map(timeOfAct))) : undefined});
  },
  switchTo,
  open: (wanted) => show(wanted),
  mark: (nodes) => {
    marked = nodes;
    redraw();
  },
  clickLink: (a, b) => {
    select({kind: "link", a, b}, true);
    // In a lesson a click only selects the link, so that a stray click doesn't stop the narration.
    const network = film?.network(player.time);
    if (film && network && player.time >= film.freeFrom) act([`${isCut(network, a, b) || isCut(network, b, a) ? "uncut" : "cut"} ${a}-${b}`]);
  },
};

const cursor = /** @type {HTMLInputElement} */ ($("cursor"));
const routine = /** @type {HTMLInputElement} */ ($("routine"));
const allPanels = /** @type {HTMLInputElement} */ ($("all-panels"));
const paper = /** @type {HTMLInputElement} */ ($("paper"));
const still = matchMedia("(prefers-reduced-motion: reduce)");
const player = new Player(draw, remember);
const home = new Home();
const ring = new Ring(actions), story = new Story(actions), hand = new Hand(actions);
const panels = new Panels(actions, Boolean(source.hunt)), inspector = new Inspector(source);
const searching = new Searching(source, actions, still);
const hunting = source.hunt && new Hunting(source.hunt, actions);

/** The place with the cursor's time. @returns {Place} */
function here() { return {...place, t: Math.floor(player.time), event: undefined}; }

let address = location.hash; // the address that the page last opened or wrote
let remembering = 0;

/**
 * Writes the place into the address, unless the user has changed the address. The browser reports that change only in a
 * later hashchange event, which must still find the user's address.
 * @param {boolean} [push] add an entry to the browser's history
 */
function writeAddress(push = false) {
  if (location.hash !== address) return;
  history[push ? "pushState" : "replaceState"](null, "", addressOf(film ? here() : {}));
  address = location.hash;
}

/** Writes the place into the address. Browsers limit the rate of such writes, so a burst becomes one. */
function remember() {
  remembering ||= setTimeout(() => {
    remembering = 0;
    if (film && !loading) writeAddress();
  }, 150);
}

/** Changes the selection or the view. @param {Place} change */
function amend(change) {
  place = {...place, ...change};
  remember();
  redraw();
}

/**
 * Simulates a run and shows it. If that fails, the page keeps the previous run, or shows the home page.
 * @param {Place} wanted
 * @param {{push?: boolean, play?: boolean}} [how] push: the browser's Back button returns to the current place
 */
async function show(wanted, {push = true, play = false} = {}) {
  if (film && push) writeAddress();
  abandon();
  const {signal} = loader, began = performance.now();
  const report = (/** @type {string} */ text) => signal.aborted || showProgress(text, began);
  loading = wanted;
  resumes = play;
  player.rest();
  document.body.classList.add("busy");
  const slow = setTimeout(() => showsProgress() || report(wanted.bug && wanted.seed ? "Compiling Holdfast with the bug, and simulating…" : "Simulating…"), 1500);
  try {
    const found = wanted.hunt ? await findHunt(wanted.hunt, signal, report) : wanted;
    const run = await source.play(requestOf(found), signal);
    if (signal.aborted) return;
    load(found, run, push);
    abandon();
    if (play) player.play();
  } catch (e) {
    if (signal.aborted) return;
    abandon();
    if (!film) home.show();
    showError(e);
  } finally {
    clearTimeout(slow);
  }
}

/** Finds the run of a new bug hunt. @param {string} bugs @param {AbortSignal} signal @param {(progress: string) => void} report @returns {Promise<Place>} */
async function findHunt(bugs, signal, report) {
  if (!source.hunt) throw new Error('This page has no compiler. For the bug hunt, run "holdfast explore".');
  return {...await source.hunt.find(bugs === "any", signal, report), view: "hunt"};
}

/** Stops waiting for a run. The server then stops its work on that run. */
function abandon() {
  loader.abort();
  loader = new AbortController();
  loading = undefined;
  resumes = false;
  document.body.classList.remove("busy");
  hideMessage();
}

/** Closes an error, or cancels the run that is loading. */
function closeMessage() {
  if (!showsProgress()) return hideMessage();
  abandon();
  if (!film) home.show();
  writeAddress();
}

/** @param {Place} wanted @param {Run} run @param {boolean} push */
function load(wanted, run, push) {
  if (wanted.story !== place.story || wanted.text !== place.text || wanted.sandbox !== place.sandbox) {
    panels.branches = [];
    routine.checked = Boolean(wanted.sandbox);
  }
  place = wanted;
  marked = undefined;
  extended = 0;
  const title = run.lesson ? `${run.lesson}. ${run.title}` : run.title || "Scenario";
  document.title = `${title} · Holdfast`;
  $("title").textContent = title;
  home.hide();
  paper.checked = Boolean(place.paper);
  $("paper-switch").hidden = !place.sandbox || Boolean(run.protocol);
  $("to-home").hidden = Boolean(run.protocol) && !run.lesson; // the lessons describe Holdfast's member
  hunting?.load(run);
  const f = new Film(run, requestOf(place));
  const atEvent = place.event ? f.moments[upTo(f.moments, place.event, (t) => f.event(t)) - 1] : undefined;
  const atFailure = run.protocol && !place.sandbox ? run.failure?.at : undefined;
  project(f, place.t ?? atEvent ?? atFailure ?? f.beats[0]?.at ?? f.begins);
  writeAddress(push);
}

/** @param {Film} f @param {number} time */
function project(f, time) {
  film = f;
  drawn = -1;
  ring.reset();
  $("clients").replaceChildren();
  $("all-switch").hidden = !f.shows.length;
  $("hand").hidden = f.manual;
  searching.load(f);
  story.load(f);
  panels.load(f);
  const pace = place.sandbox ? steady : place.acts?.length ? (/** @type {number} */ µs) => Math.max(steady(µs) / 4, elastic(µs)) : elastic;
  const stops = f.beats.length || f.freeFrom < Infinity ? f.beats.filter((n) => n.at <= story.changedAt) : f.notes.filter((n) => n.kind === "failure").slice(0, 1);
  player.load(f, stops.map((n) => n.at), pace, time);
  const marks = f.notes.filter((n) => n.at <= f.ends && (["tell", "question", "action"].includes(n.kind) || n.kind === "failure" && (n.what !== "scenario" || n.at < story.changedAt && !place.sandbox)));
  $("marks").replaceChildren(...marks.slice(-500).map((n) => el("i", {class: n.kind, style: `left:${100 * player.positionOf(n.at) / player.length}%`})));
}

/** Simulates the next part of a run without a script, before the cursor reaches the end. @param {Film} current */
async function extend(current) {
  const until = untilAfter(current.request, current.request.until || 0);
  if (loading || extended >= until || current.request.until === until) return;
  extended = until;
  try {
    const request = {...current.request, until}, run = await source.play(request);
    if (film !== current || loading) return;
    place = {...place, until};
    project(new Film(run, request), player.time);
  } catch (e) {
    showError(e);
  }
}

/** Selects a thing, or deselects it if it is selected. @param {Thing} thing */
function select(thing, keep = false) {
  if (!film) return;
  if (marked && thing.kind === "member") {
    actions.mark(marked.includes(thing.node) ? marked.filter((n) => n !== thing.node) : [...marked, thing.node]);
    return;
  }
  if (thing.kind === "frame" || player.time < film.freeFrom) player.rest();
  const key = keyOf(film, thing);
  amend({select: key === place.select && !keep ? undefined : key});
}

/**
 * Performs steps at the cursor, or just before a message is sent. The user's later actions become another branch.
 * @param {string[]} steps
 * @param {Frame} [frame]
 */
function act(steps, frame) {
  if (!film || film.manual) return;
  const base = loading?.acts || loading?.do ? loading : here(), selection = frame ? undefined : place.select, play = player.playing || resumes;
  const t = frame ? frame.sent : Math.floor(player.time);
  if (film.random) {
    const event = frame ? frame.event : film.event(t);
    // The action may prevent the failure that has determined the part shown.
    const from = base.seed && film.run.film.begins;
    show({...base, t, from, select: selection, do: [...base.do || [], ...steps.map((s) => `at event ${event} ${s}`)]});
    return;
  }
  const at = frame ? Math.max(0, t - 1) : t, kept = (base.acts || []).filter((line) => timeOfAct(line) <= at);
  if (kept.length < (base.acts?.length || 0)) panels.branches.push({...base, t: timeOfAct(base.acts?.at(-1) || "")});
  const acts = [...kept, ...steps.map((s) => `at ${(at / 1e6).toFixed(6)} ${s}`)];
  show({...base, t, select: selection, acts, until: untilAfter({...base, acts}, t)}, {play: play && t >= film.freeFrom});
}

/** Exchanges the current branch for another one. @param {Place} branch */
function switchTo(branch) {
  panels.branches = [...panels.branches.filter((b) => b !== branch), ...place.acts?.length ? [here()] : []];
  show({...branch, view: place.view, bug: place.bug});
}

function nextLesson() {
  const current = film?.run.lesson;
  return current && place.story ? lessons.find((t) => (t.lesson || 0) > current) : undefined;
}

/** Reveals an answer, plays to the next step of the narration, or skips to that step. */
function next() {
  if (!film || loading || story.reveal()) return;
  const lesson = nextLesson();
  if (player.time >= story.changedAt || !film.beats.length && player.time < film.ends) player.toggle();
  else if (player.time < film.ends && (player.playing || still.matches)) player.jump(1);
  else if (player.time < film.ends) player.play();
  else if (film.run.more) show({...place, from: film.run.film.ends, t: undefined, select: undefined});
  else if (lesson) show({story: lesson.name});
  else player.rest(film.beats[0]?.at ?? 0);
}

/** Moves to the next or previous message, and selects it. @param {1 | -1} way */
function stepMessage(way) {
  if (!film || loading) return;
  const shown = film, {time} = player, list = film.messages(routine.checked);
  // Several messages can arrive at one moment, so the selection says which of them is current.
  const current = list.findIndex((m) => m.at === time && keyOf(shown, m.thing) === place.select);
  const message = current >= 0 ? list[current + way] : way > 0 ? list.find((m) => m.at >= time) : list.findLast((m) => m.at < time);
  place = {...place, select: keyOf(film, message?.thing) || undefined};
  marked = undefined;
  drawn = -1;
  player.rest(message?.at ?? (way > 0 ? film.ends : film.begins));
}

function redraw() {
  drawn = -1;
  draw();
}

function draw() {
  if (!film) return;
  const {time} = player, moment = upTo(film.moments, time, (t) => t);
  // A user who selects something, chooses a view or acts sees the whole picture.
  const thing = thingOf(film, place.select), hidden = allPanels.checked || thing || marked || place.view || time >= story.changedAt ? [] : film.hidden(time);
  const highlights = time > story.changedAt && !film.evidence(time) ? [] : film.highlights(time);
  /** @type {Scene} */
  const scene = {film, time, cluster: film.cluster(time), thing, selected: place.select || "", marked, hidden, highlights};
  if (moment !== drawn) {
    drawn = moment;
    document.body.dataset.hidden = [...hidden, ...film.viewless ? ["terms", "commits"] : []].join(" ");
    document.body.dataset.selected = thing?.kind ?? "";
    document.body.classList.toggle("alone", scene.cluster.length === 1);
    panels.draw(scene, place.view);
    ring.draw(scene, drawClients(scene, actions));
    hand.draw(scene);
    inspector.draw(scene);
  }
  ring.animate(scene, film.flights(time, routine.checked));
  highlight(highlights);
  story.draw(film, time, player.playing, Boolean(nextLesson()));
  $("invitation").hidden = film.run.lesson !== 1 || time !== film.beats[0]?.at || time >= story.changedAt || player.playing || Boolean(thing || marked);
  setText($("play"), player.playing ? "Pause" : "Play");
  setText($("clock"), clock(time));
  cursor.value = String(Number(cursor.max) * player.positionOf(time) / player.length);
  cursor.setAttribute("aria-valuetext", clock(time));
  if (film.freeFrom < Infinity && time > (place.until || 0) - 2e6) extend(film);
}

/** @param {KeyboardEvent} e */
function key(e) {
  const target = /** @type {HTMLElement} */ (e.target), paging = e.key === "PageDown" || e.key === "PageUp" || e.key === "Escape";
  if (e.key === "Tab") pointing = false;
  if (!film && e.key !== "Escape") return; // the keys scroll the home page
  if (e.ctrlKey || e.metaKey || e.altKey || !paging && target.matches("input:not([type=range], [type=checkbox]), textarea")) return;
  // Space presses a control that the keyboard has reached. After a click, Space plays instead of repeating the click.
  if (e.key === " " ? !pointing && target.matches("button, summary, select, [type=checkbox]") : !paging && target.matches("select")) return;
  const move = (/** @type {1 | -1} */ way) => () => (e.shiftKey ? player.jump(way) : player.step(way));
  const handler = {
    ArrowRight: move(1), ArrowLeft: move(-1), PageDown: next, PageUp: () => player.jump(-1), " ": () => player.toggle(), Escape: dismiss,
    m: () => stepMessage(e.shiftKey ? -1 : 1),
  }[e.key === "M" ? "m" : e.key];
  if (!handler) return;
  handler();
  e.preventDefault();
}

function dismiss() {
  if (!$("message").hidden) closeMessage();
  else if (marked) actions.mark(undefined);
  else amend({select: undefined});
}

async function listTales() {
  const all = await source.tales();
  lessons = all.filter((t) => t.lesson);
  home.list(all);
  redraw();
}

/** Leaves the run, and abandons a run that is loading. */
function showHome() {
  film = undefined;
  place = {};
  abandon();
  player.rest();
  home.show();
}

/** Opens the page's address. A new sandbox starts running at once. */
function open() {
  address = location.hash;
  const wanted = readAddress();
  if (!wanted) return showHome();
  return show(wanted, {push: false, play: Boolean(wanted.sandbox) && wanted.t === undefined && !still.matches});
}

$("next").addEventListener("click", next);
$("begin").addEventListener("click", () => {
  $("next").focus(); // the invitation disappears
  next();
});
$("previous").addEventListener("click", () => player.jump(-1));
$("back").addEventListener("click", () => player.step(-1));
$("forth").addEventListener("click", () => player.step(1));
$("next-message").addEventListener("click", (e) => stepMessage(e.shiftKey ? -1 : 1));
$("play").addEventListener("click", () => player.toggle());
$("search-begin").addEventListener("click", () => player.rest(film?.ends)); // the search starts from the last moment
$("close").addEventListener("click", closeMessage);
$("sandbox").addEventListener("click", () => show(readAddress("#sandbox") || {}, {play: !still.matches}));
$("speed").addEventListener("change", (e) => { player.speed = Number(/** @type {HTMLSelectElement} */ (e.target).value); });
routine.addEventListener("change", redraw);
allPanels.addEventListener("change", redraw);
paper.addEventListener("change", () => actions.change({paper: paper.checked}));
cursor.addEventListener("input", () => player.rest(Math.round(player.timeAt(player.length * Number(cursor.value) / Number(cursor.max)))));
$("seed").addEventListener("change", (e) => {
  const {value} = /** @type {HTMLInputElement} */ (e.target), seed = Number(value);
  if (Number.isSafeInteger(seed) && seed > 0) show({seed});
  else if (value) showError("The seed must be a positive integer.");
});
addEventListener("keydown", key);
addEventListener("pointerdown", () => { pointing = true; }, {capture: true});
history.scrollRestoration = "manual"; // the home page restores its own position
addEventListener("hashchange", open);
addEventListener("resize", redraw);
// After an error, the address already names the link's run, so a second click causes no hashchange event.
$("home").addEventListener("click", (e) => /** @type {Element} */ (e.target).closest("a")?.href === location.href && open());
keepFocus($("message"));

await Promise.all([open(), listTales().catch(showError)]);
