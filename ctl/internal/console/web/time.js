// The times and authors of changes, and the fields that take a point: a revision, a time, or a duration ago.

import {call, Failure} from "./api.js";
import {banner, h} from "./dom.js";
import {live} from "./live.js";

/** @import {Attribution, Moment} from "./api.js" */

/**
 * Returns the offset of the browser's zone at a time, as in "+01:00".
 * @param {number} milliseconds
 */
function offsetAt(milliseconds) {
  const east = -new Date(milliseconds).getTimezoneOffset();
  return (east < 0 ? "-" : "+") + new Date(Math.abs(east) * 60_000).toISOString().slice(11, 16);
}

/**
 * Shows a time in the browser's zone, in a form that a point's field accepts.
 * @param {string} time in RFC 3339
 * @param {boolean} exact adds the milliseconds and the zone, which are otherwise in the tooltip
 */
function timeView(time, exact) {
  const at = new Date(time);
  const local = new Date(at.getTime() - at.getTimezoneOffset() * 60_000).toISOString().replace("T", " ").replace("Z", offsetAt(at.getTime()));
  return h("time", {datetime: time, title: `${local} (${time})`}, exact ? local : local.slice(0, "2026-03-01 15:30:00".length));
}

/**
 * Says when and by whom a change was made, unless the cluster records neither.
 * @param {Attribution | undefined} by
 * @param {boolean} exact
 */
export function attributionView(by, exact) {
  if (!by) return undefined;
  if (!by.time) return h("span", {class: "attribution"}, h("i", {}, "time and author unknown"));
  return h("span", {class: "attribution"}, timeView(by.time, exact), " ",
    by.expired ? h("span", {}, `lease ${by.expired} expired`) : by.user && h("span", {}, "by ", h("bdi", {}, by.user)));
}

/**
 * Adds the browser's zone to a date and a time without one. It refuses a time that daylight saving time skips or repeats.
 * @param {string} text
 */
function withZone(text) {
  const [, date, minute, second = ":00"] = /^(\d{4}-\d\d-\d\d)[ T](\d\d:\d\d)(:\d\d(?:\.\d+)?)?$/.exec(text.trim()) ?? [];
  const local = `${date}T${minute}${second}`, near = Date.parse(local), day = 86_400_000;
  if (!date || Number.isNaN(near)) return text;
  const offsets = [...new Set([offsetAt(near - day), offsetAt(near + day)])];
  const fitting = offsets.filter(offset => offsetAt(Date.parse(local + offset)) === offset);
  if (fitting.length === 1) return local + fitting[0];
  throw new Failure("invalid", `The browser's zone skips or repeats this time. Enter ${offsets.map(offset => local + offset).join(" or ")}.`);
}

/**
 * Offers times in a point's field only if the cluster records them.
 * @param {HTMLInputElement} field
 * @param {string} words begin the field's label
 * @param {string} blank the placeholder if the field takes only revisions
 */
export function describeField(field, words, blank) {
  field.form?.querySelector("label")?.replaceChildren(live.timed ? words : words + " revision");
  Object.assign(field, live.timed
    ? {inputMode: "text", pattern: ".*", placeholder: "10m ago, or revision", title: 'A revision, a time such as 2026-03-01 15:30, or "10m ago"'}
    : {inputMode: "numeric", pattern: "0*[1-9][0-9]{0,14}", placeholder: blank, title: "A revision: 1 or more"});
}

/**
 * Returns the revisions that a point may mean for a key or a folder.
 * @param {string} point
 * @param {string} key
 * @param {boolean} prefix
 * @param {AbortSignal} signal
 */
export function momentOf(point, key, prefix, signal) {
  return call("point", {point: withZone(point), key, prefix}, signal);
}

/** @param {Moment} moment */
export function isCertain(moment) {
  return !moment.too_old && moment.earliest === moment.latest;
}

/**
 * Says which revision a time has chosen. For an uncertain time, it offers revisions that submit the field's form again.
 * @param {Moment} moment
 * @param {HTMLInputElement} field
 */
export function momentView(moment, field) {
  const {earliest, latest, too_old: tooOld, time} = moment;
  if (!time) return undefined;
  if (isCertain(moment)) return banner("note", `Revision ${earliest} is the state of these keys at `, timeView(time, true), ".");
  const choice = (/** @type {number} */ revision) => h("button", {type: "button", class: "more", onclick: () => {
    field.value = String(revision);
    field.form?.requestSubmit();
  }}, `revision ${revision}`);
  return banner("warn", timeView(time, true), ...tooOld
    ? [" is before the recorded history. Choose the oldest readable state, ", choice(earliest),
      ...earliest < latest ? [", the last state without a time, ", choice(latest)] : [], ", or enter a later revision."]
    : [" is ambiguous, because clocks disagree or a change has no time. Choose ", choice(earliest), " or ", choice(latest), latest - earliest > 1 ? ", or enter a revision between them." : "."]);
}
