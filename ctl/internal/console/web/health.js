// The cluster's health in the header of every view.

import {call} from "./api.js";
import {byId} from "./dom.js";
import {every, live, Task} from "./live.js";

/** @typedef {{tone: "good" | "warn" | "bad" | "", label: string, sentence: string}} Health */

const pause = 5000; // milliseconds between surveys

/**
 * @param {import("./api.js").Overview} overview
 * @returns {Health}
 */
export function healthOf({verdict, login, members, findings, links}) {
  if (verdict) {
    const silent = members?.filter(m => !m.responds).length;
    return {tone: "bad", label: silent ? `${silent} of ${members?.length} unreachable` : "Unhealthy", sentence: verdict};
  }
  if (login) return {tone: "warn", label: "Login rejected", sentence: `The cluster rejects the console's login, so only the members' public reports are shown: ${login}`};
  const subject = findings?.some(finding => finding.problem) ? "a member"
    : members?.some(m => hasNotice(m, "quota-near")) ? "its quota"
    : members?.some(m => hasNotice(m, "disk-slow")) ? "a slow disk"
    : links?.some(link => link.state !== "direct" || link.resetting) ? "a link" : "";
  return subject ? {tone: "warn", label: "Needs attention", sentence: `The cluster serves clients, but ${subject} needs attention.`}
    : {tone: "good", label: "Healthy", sentence: "The cluster is healthy."};
}

/**
 * @param {import("./api.js").Member} member
 * @param {string} code
 */
export function hasNotice(member, code) {
  return member.notices?.some(notice => notice.code === code) ?? false;
}

/** @param {Health} health */
export function showHealth({tone, label, sentence}) {
  const badge = byId("condition");
  badge.className = "badge " + tone;
  badge.title = sentence;
  if (badge.textContent !== label) badge.textContent = label; // a screen reader announces each assignment
}

/** @param {import("./api.js").Failure} failure of a survey */
export function showUnknownHealth(failure) {
  showHealth({tone: "", label: "Health unknown", sentence: failure.message});
}

/** @param {AbortSignal} signal */
async function survey(signal) {
  const began = Date.now(), overview = await call("health", {}, signal), members = overview.members ?? [];
  // A member with a full disk or memory refuses writes as under an alarm.
  const alarmed = overview.alarms?.length || members.some(m => m.state === "full");
  if (!alarmed && members.some(m => m.responds)) live.alarmFreeAt = began;
  showHealth(healthOf(overview));
}

export function startHealth() {
  new Task(survey, showUnknownHealth, every(pause)).start();
}
