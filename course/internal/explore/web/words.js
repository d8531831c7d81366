// The names of roles, messages and events, in the terms of the Raft paper.

/** @import {Frame, Member, Note} from "./types.js" */
import {leaderOf, votes} from "./film.js";

/** @param {number[]} nodes */
export const names = (nodes) => nodes.map((n) => `n${n}`).join(", ");

/** A member's role, or the reason why it has none. @param {Member} m @param {Member[]} cluster */
export function roleOf(m, cluster) {
  if (!m.up) return m.removed ? "removed" : m.joining ? "joining" : m.recovering ? "recovering" : "down";
  if (m.role !== "follower" || votes(m, m.node)) return m.role || "";
  const view = m.learners?.includes(m.node) ? m : leaderOf(cluster);
  return view?.learners?.includes(m.node) ? "learner" : "non-voter";
}

/** The labels of the faults that a member's role doesn't reveal. @param {Member} m */
export const faultsOf = (m) => m.faults || (m.slowDisk ? ["slow disk"] : []);

/** The number of committed entries that a member has not applied. Every entry waits for a moment, so only a stall or a long queue counts. @param {Member} m */
export function backlogOf(m) {
  const entries = m.up ? m.commit - m.applied : 0;
  return entries >= (faultsOf(m).includes("apply stalled") ? 1 : 20) ? entries : 0;
}

/** The symbol, style and name of each kind of request. @type {Record<string, [string, string, string]>} */
const MESSAGES = {
  RequestPreVote: ["PV", "vote", "PreVote"], RequestVote: ["RV", "vote", "RequestVote"], TimeoutNow: ["TN", "vote", "TimeoutNow"],
  AppendEntries: ["AE", "append", "AppendEntries"], InstallSnapshot: ["IS", "append", "InstallSnapshot"],
  Heartbeat: ["♥", "heartbeat", "Heartbeat"], ReadIndex: ["RI", "", "ReadIndex"], forward: ["F", "", "Forwarded request"],
  damaged: ["?", "lost", "Corrupted message"],
};

/** The symbol of a user's message is made of the capitals and digits in its name. @param {Frame} f */
function opaqueMessage({kind, arrives}) {
  const reply = /(Reply|Resp|Response|Ack|O[Kk])$/.test(kind), lost = arrives < 0;
  const symbol = (kind.replace(/[^A-Z\d]/g, "") || kind).slice(0, 3);
  return {symbol, style: `${reply ? "reply" : ""}${lost ? " lost" : ""}`, name: `${kind}${lost ? " (lost)" : ""}`};
}

/** How a message is drawn and named. @param {Frame} f */
export function messageOf(f) {
  if (f.opaque) return opaqueMessage(f);
  const request = f.kind.replace(/Reply$|-reply$/, ""), reply = request !== f.kind, lost = f.arrives < 0;
  const [symbol, style, name] = MESSAGES[request] || ["·", "", request];
  const answers = style === "vote" ? ["granted", "refused"] : style === "append" ? ["accepted", "rejected"] : ["response", "refused"];
  return {
    symbol: f.entry?.includes("=") && f.entry.length <= 6 ? f.entry : !reply || style === "heartbeat" ? symbol : f.refuses ? "✗" : "✓",
    style: [style, reply && "reply", f.refuses && "refuses", lost && "lost"].filter(Boolean).join(" "),
    name: `${name}${reply ? ` ${answers[f.refuses ? 1 : 0]}` : ""}${lost ? " (lost)" : ""}`,
  };
}

/** @param {Frame} f */
export const describe = (f) => `${messageOf(f).name} n${f.from} → n${f.to}`;

/** Raft's decisions as predicates. @type {Record<string, (n: Note) => string>} */
const DECISIONS = {
  "became follower": (n) => (n.peer && n.reason === "leader heard" ? `follows n${n.peer} in term ${n.term}` : `is a follower in term ${n.term || 0}`),
  "became pre-candidate": () => "asks for pre-votes",
  "became candidate": (n) => `is a candidate in term ${n.term}`,
  "became leader": (n) => `is the leader of term ${n.term}`,
  "leader lost": (n) => (n.peer === n.node ? "stops leading" : `no longer follows n${n.peer}`),
  "term advanced": (n) => `advances to term ${n.term}`,
  "vote granted": (n) => `votes for n${n.peer} in term ${n.term}`,
  "vote refused": (n) => `refuses to vote for n${n.peer}`,
  "pre-vote granted": (n) => `grants n${n.peer} a pre-vote`,
  "pre-vote refused": (n) => `refuses n${n.peer} a pre-vote`,
  "append rejected": () => "rejects AppendEntries",
  truncated: (n) => `deletes its entries from index ${n.index} on`,
  "config appended": (n) => `appends a configuration at index ${n.index}`,
  "config committed": (n) => `considers the configuration at index ${n.index} committed`,
  "snapshot needed": (n) => `must send n${n.peer} a snapshot`,
  "snapshot installed": () => "installs a snapshot",
  "snapshot sent": (n) => `has sent n${n.peer} a snapshot`,
  "snapshot failed": (n) => `fails to send n${n.peer} a snapshot`,
  "snapshot ignored": () => "ignores a snapshot whose entries it already has",
  "campaign refused": () => "may not start an election",
  "match lost": (n) => `retries replication to n${n.peer} from index ${(n.index || 0) + 1}`,
  "config rolled back": (n) => `stops using the deleted configuration at index ${n.index}`,
  "round failed": () => "gets no read index for a read",
  "transfer started": (n) => `begins to hand leadership to n${n.peer}`,
  "transfer aborted": (n) => `ends its transfer of leadership to n${n.peer}`,
  "TimeoutNow sent": (n) => `asks n${n.peer} to start an election at once`,
  "peer closed": (n) => `learns that the process of its leader, n${n.peer}, has exited`,
  "leader suspected": (n) => `suspects that its leader, n${n.peer}, has failed, after an unusually long silence`,
  "incarnations bound": (n) => `records the members' disks in the configuration at index ${n.index}`,
  "write superseded": (n) => `has synced entries from index ${n.index} on that it has since replaced`,
  "member dropped": (n) => `stops replicating to the removed member n${n.peer}`,
  "member forgot": (n) => `finds that n${n.peer} runs on an old copy of its disk`,
  disowned: (n) => `is told by n${n.peer} that its disk is an old copy, and halts`,
  "history conflict": (n) => `halts, because the log of n${n.peer} contradicts its committed entries`,
};

/** Reasons that repeat their decision. */
const EVIDENT = ["election won", "pre-vote won", "leader heard", "asked", "forgotten", "below commit", "told"];

/** Reasons whose name in the code is obscure or would mislead: no lease is granted to a leader. @type {Record<string, string>} */
const REASONS = {
  "leader's lease held": "it leads, or recently heard from a leader", "peer closed": "its leader has exited", "wrong incarnation": "unexpected disk",
  "full disk": "its own disk is full", "slow disk": "its own disk is too slow", "wrong state": "its own state differs from the majority's",
};

/** An event as a sentence. @param {Note} n */
export function sentence(n) {
  if (n.kind === "end") return `n${n.node} exits: ${n.reason}`;
  if (n.kind === "changes") return `n${n.node} changes ${n.text}`;
  if (n.kind === "fault" || n.kind === "repair") return `n${n.node} ${n.text}`;
  if (n.kind !== "decision") return n.words || n.text;
  const known = DECISIONS[n.what || ""];
  return known ? `n${n.node} ${known(n)}${n.reason && !EVIDENT.includes(n.reason) ? ` (${REASONS[n.reason] || n.reason})` : ""}` : `n${n.node}: ${n.text}`;
}

/** The decisions that only the full list of events has. */
const MINOR = ["term advanced", "pre-vote granted", "config appended", "config committed", "campaign refused", "match lost", "snapshot sent", "snapshot ignored",
  "round failed", "transfer aborted", "incarnations bound", "write superseded", "member dropped"];

/** Reports whether an event concerns a fault, an operator's action or the end of a process. @param {Note} n */
export const isIncident = (n) => ["action", "fault", "repair", "end"].includes(n.kind);

/** Reports whether an event is worth a line in the short list of recent events. @param {Note} n */
export const isNotable = (n) => isIncident(n) || n.kind === "decision" && (n.what || "") in DECISIONS && !MINOR.includes(n.what || "");

/** The lessons' rules in a few words, by the variant that removes each. @type {Record<string, string>} */
const RULES = {
  "1b": "Sync a vote before sending it",
  "6": "Commit only your own term",
  "10a": "Sync before acknowledging",
  "17": "Step down without a majority",
  "21": "Confirm leadership for a read",
  "22": "When a new leader may serve reads",
  "27": "When a leader may change voters",
  "35b": "Count only synced entries",
  "37": "Never retry a failed sync",
  "38": "Discard only torn batches",
  "joint": "Use a joint configuration",
};

/** A rule of the user's own scenario may have only its full text. @param {{Bug: string, Text: string}} rule */
export const nameOfRule = (rule) => RULES[rule.Bug] || rule.Text;
