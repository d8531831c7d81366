// The console's API. The Go types with the same names document the fields. Keys are in their escaped form throughout.

/**
 * @typedef {{restricted: boolean, hidden: boolean, read: string[], write: string[]}} Access
 * @typedef {{read_all?: boolean, change_some?: boolean, change_all?: boolean}} Rights
 * @typedef {{time: string, user: string, expired: string}} Attribution
 * @typedef {{earliest: number, latest: number, too_old: boolean, time: string}} Moment
 * @typedef {{key: string, folder?: boolean, count?: number, modified?: number, value?: string, by?: Attribution}} Entry
 * @typedef {{entries: Entry[], next?: string, revision: number, searched?: number}} Listing
 * @typedef {{text: string, form: string}} Value
 * @typedef {{value: Value, bytes: number, syntax: string, created: number, modified: number, version: number,
 *   lease: string, writable: boolean, formatted?: string, object?: KubernetesObject, by?: Attribution}} KeyRecord
 * @typedef {{name: string, text: string, fields?: Field[], secret?: boolean}} Field
 * @typedef {{summary: string, fields?: Field[], secret: boolean}} KubernetesObject
 * @typedef {{op: string, parts: string[]}} Line
 * @typedef {{key: string, kind: string, lines: Line[]}} Change
 * @typedef {Change & {revision: number, readable: number, by?: Attribution}} KeyEvent
 * @typedef {{key: string, kind: string, revision: number, value: string, others: number, fold: string,
 *   repeats: number, by?: Attribution}} RecentChange
 * @typedef {{kind: string, count: number, changes: Change[], names: string[]}} Group
 * @typedef {{groups: Group[], count: number, revision: number}} Comparison
 * @typedef {Comparison & {leased: number, leased_keys?: string, expiring?: string}} Preview
 * @typedef {{conflict: boolean, current: KeyRecord, lines?: Line[], mine: Value}} Saved
 * @typedef {{count: number, revision: number, sample?: string[]}} Outcome
 * @typedef {{key: string, value: string, created: number, lease: string, owner: string, host: string, started?: string,
 *   address?: string}} LeasedKey
 * @typedef {{id: string, remaining: number, granted: number, keys: LeasedKey[], more: boolean, protected: boolean}} Lease
 * @typedef {{exists: boolean, count: number, keys: string[], locks: LeasedKey[], digest: string}} Revocation
 * @typedef {{name: string, kind: string, queue: LeasedKey[], count: number, note: string}} Lock
 * @typedef {{count: number, median_seconds: number, p99_seconds: number}} Latency
 * @typedef {{endpoint: string, name?: string, id?: string, role: string, state: string, term?: number, revision?: number,
 *   db_bytes?: number, used_bytes?: number, quota?: number, lag?: number, release?: string, leader_priority?: number,
 *   sync_latency?: Latency, commit_latency?: Latency, responds: boolean, notices?: {code: string, text: string, next: string}[]}} Member
 * @typedef {{problem: boolean, headline: string, cause: string, next: string}} Finding
 * @typedef {{name: string, state: string, measurements: string, resetting: boolean}} Link
 * @typedef {{members: Member[] | null, links: Link[] | null, findings: Finding[] | null, alarms: string[] | null,
 *   events: string[] | null, verdict: string, login: string}} Overview
 * @typedef {{key: string, key_truncated?: boolean, is_prefix?: boolean}} ReportedKey
 * @typedef {{host: string, port?: string, user: string, library: string}} Identity
 * @typedef {Record<"requests" | "errors" | "bytes_in" | "bytes_out" | "estimated_work_seconds" | "wait_seconds" | "connects" |
 *   "leases_granted" | "leases_renewed", number>} Counts
 * @typedef {Identity & {per_second: Counts, total: Counts, recent_method: string, connections: number, watchers: number,
 *   watch_lag_revisions: number, watched?: ReportedKey}} Client
 * @typedef {ReportedKey & {method: string, requests_per_second: number, bytes_per_second: number,
 *   work_seconds_per_second: number, recent_client: Identity}} BusyKey
 * @typedef {ReportedKey & {member: string, client: Identity, method: string, error?: string, count: number} &
 *   Record<`${"age" | "queue" | "quorum" | "disk" | "apply" | "response" | "reader"}_ns`, number>} LoggedRequest
 * @typedef {{interval_seconds: number, members: string[], unavailable: {member: string, error: string}[], clients: Client[],
 *   more_clients: number, estimated_keys: BusyKey[], slow: LoggedRequest[], failed: LoggedRequest[],
 *   notices?: string[]}} Activity
 * @typedef {{keys: number, versions: number, live_bytes: number, history_bytes: number}} Size
 * @typedef {ReportedKey & Size} UsageRow
 * @typedef {{member: string, has_leader: boolean, revision: number, children: UsageRow[], other_children: number, others: Size,
 *   total: Size, largest_keys: UsageRow[], most_versions: UsageRow[], outside_bytes: number, leases: number,
 *   lease_bytes: number, used_bytes: number, quota_bytes: number}} Usage
 */

/**
 * @typedef {{
 *   about: {read_only: boolean, endpoints: string[], user: string, silence: string, commands: {put: string, compact: string}},
 *   revision: {revision: number, access: Access, compacted: boolean, timed: boolean},
 *   rights: Rights,
 *   list: Listing,
 *   glance: Listing,
 *   recent: {changes: RecentChange[], revision: number, partial: boolean},
 *   search: Listing,
 *   get: KeyRecord,
 *   check: {error: {line: number, text: string} | null, warning?: {line: number, text: string} | null},
 *   "plan-save": Saved,
 *   save: Saved,
 *   history: {events: KeyEvent[], older: number, compacted: number},
 *   point: Moment,
 *   diff: Comparison,
 *   "plan-rollback": Preview,
 *   rollback: Outcome & {overwritten?: string},
 *   export: {content: string | null, count: number, revision: number, notes: string[]},
 *   "plan-import": Preview & {unchanged: number, notes: string[], hazards: string[]},
 *   import: Outcome & {overwritten?: string},
 *   delete: Outcome,
 *   "plan-delete": Outcome,
 *   "delete-prefix": Outcome,
 *   services: {leases: Lease[], locks: Lock[], notes: string[]},
 *   lease: Lease,
 *   "set-ttl": {granted: number, revision: number},
 *   "plan-revoke": Revocation,
 *   revoke: Revocation,
 *   cluster: Overview,
 *   health: Overview,
 *   top: Activity,
 *   du: Usage,
 * }} Responses
 */

/** An operation's failure. The kinds are those of failure.go. */
export class Failure extends Error {
  /**
   * @param {string} kind
   * @param {string} text
   */
  constructor(kind, text) {
    super(text);
    this.kind = kind;
  }
}

/**
 * Returns a caught value as a Failure. Any other exception is a bug, and is thrown again.
 * @param {unknown} error
 */
export function failureOf(error) {
  if (error instanceof Failure) return error;
  throw error;
}

/** The operations that change keys, as in server.go. */
const writes = ["save", "delete", "delete-prefix", "set-ttl", "revoke", "rollback", "import"];

/**
 * @template {keyof Responses} T
 * @param {T} operation
 * @param {object} request
 * @param {AbortSignal} [signal]
 * @returns {Promise<Responses[T]>}
 */
export async function call(operation, request = {}, signal) {
  let response, result;
  try {
    response = await fetch("api/" + operation, {method: "POST", body: JSON.stringify(request), signal});
    result = response.ok ? await response.json() : await response.text();
  } catch {
    const next = "If the process has exited, run holdfast console and open the new URL.";
    if (writes.includes(operation)) throw new Failure("unknown", `The console's process did not respond, so the change may or may not have been applied. ${next}`);
    throw new Failure("unavailable", `The console's process does not respond. ${next}`);
  }
  if (signal?.aborted) throw new Failure("unavailable", "The request was canceled.");
  if (!response.ok) throw new Failure("unavailable", result);
  if (result.failure) throw new Failure(result.failure.kind, result.failure.text);
  return result;
}
