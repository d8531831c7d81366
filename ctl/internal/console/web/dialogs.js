// The dialogs that confirm a change. Each shows its plan first, and applies only the plan that it shows.

import {call, Failure, failureOf} from "./api.js";
import {changesView, countsView, diffView, namesView} from "./diff.js";
import {banner, byId, duration, h, plural, toast} from "./dom.js";
import {reloadAll} from "./live.js";
import {failureText, Problem} from "./problem.js";
import {go} from "./route.js";

const dialog = /** @type {HTMLDialogElement} */ (byId("dialog"));

/**
 * @typedef {object} Proposal
 * @property {import("./dom.js").Child[]} body
 * @property {string} [action] the label of the confirming button; none if there is nothing to do
 * @property {string} [inSteps] the label of that button if one transaction is too large
 * @property {boolean} [harmless] the action changes no key
 * @property {(steps: boolean) => Promise<string>} apply returns the confirmation
 */

/**
 * Opens a dialog, and returns a function that plans again.
 * @param {string} title
 * @param {string} undone says after a failure what was not done
 * @param {(signal: AbortSignal) => Promise<Proposal>} plan
 * @param {HTMLElement} [options] shown below the plan, or above it if the element has the class "options"
 */
export function propose(title, undone, plan, options) {
  const body = new Problem(h("div", {class: "stack"})), problem = new Problem(h("div", {id: "outcome", role: "alert"}));
  const cancel = h("button", {id: "cancel", autofocus: true, onclick: () => dialog.close()}, "Cancel");
  const confirm = h("button", {id: "confirm", class: "primary danger"});
  let planning = new AbortController(), applying = false;
  /** @type {(label: string | undefined, action: () => void) => void} */
  const offer = (label, action) => {
    // Neither a repeating Enter nor a double click may confirm the next offer.
    if (document.activeElement === confirm) cancel.focus();
    Object.assign(confirm, {hidden: !label, textContent: label});
    confirm.onclick = event => applying || event.detail > 1 || action();
  };

  async function show() {
    planning.abort();
    const {signal} = planning = new AbortController();
    offer(undefined, show);
    body.replace(h("p", {class: "empty"}, "Reading the keys…"));
    try {
      const proposal = await plan(signal);
      if (signal.aborted) return;
      body.replace(...proposal.body);
      confirm.classList.toggle("danger", !proposal.harmless);
      offer(proposal.action, () => apply(proposal, false));
    } catch (error) {
      const failure = failureOf(error);
      if (signal.aborted) return;
      body.show("The preview failed.", failure, show);
    }
  }

  /** @type {(proposal: Proposal, steps: boolean) => Promise<void>} */
  async function apply(proposal, steps) {
    applying = cancel.disabled = true;
    if (options) options.inert = true; // an offer of steps must belong to the plan on the screen
    problem.replace(banner("note", "Applying…"));
    try {
      toast(await proposal.apply(steps));
      if (dialog.contains(body.element)) dialog.close();
    } catch (error) {
      const failure = failureOf(error), text = failureText(undone, failure);
      if (failure.kind === "conflict") failure.message += " The plan above is new; review it.";
      problem.show(undone, failure);
      if (!dialog.open || !dialog.contains(body.element)) toast(text);
      cancel.disabled = false;
      if (failure.kind === "steps") offer(proposal.inSteps, () => apply(proposal, true));
      if (failure.kind === "conflict") show();
    }
    applying = cancel.disabled = false;
    if (options) options.inert = false;
    reloadAll();
  }

  dialog.replaceChildren(h("div", {class: "stack"}, h("h2", {id: "dialog-title"}, title),
    ...options?.classList.contains("options") ? [options, body.element] : [body.element, options],
    h("div", {class: "bar actions"}, problem.element, cancel, confirm)));
  options?.addEventListener("input", () => applying || problem.replace()); // the error concerned other options
  dialog.onclose = () => {
    if (dialog.open) return;
    planning.abort();
    body.replace();
    problem.replace();
  };
  dialog.showModal();
  show();
  return show;
}

/**
 * Shows the changes of a rollback or an import, after the warnings about leases.
 * @param {import("./api.js").Preview} plan
 * @param {string} noun
 */
export function previewView(plan, noun) {
  return [
    plan.leased > 0 && banner("warn", `${plural(plan.leased, "key")} with a lease ${plan.leased === 1 ? "differs, and is" : "differ, and are"} left alone: ${plan.leased_keys}.`),
    plan.expiring && banner("warn", `These keys have gained a lease, which the ${noun} does not remove: ${plan.expiring}. To keep such a key, remove its TTL.`),
    ...changesView(plan, true),
  ];
}

/**
 * Returns the label of the button that confirms a plan, or undefined if there is nothing to do.
 * @param {import("./api.js").Preview} plan
 * @param {string} verb
 */
export function actionOf(plan, verb) {
  const deleted = plan.groups.find(group => group.kind === "delete")?.count;
  if (!plan.count) return undefined;
  if (deleted === plan.count) return `Delete ${plural(deleted, "key")}`;
  return `${verb} ${plural(plan.count, "key")}${deleted ? `, deleting ${deleted.toLocaleString("en")}` : ""}`;
}

/**
 * Returns the confirmation of a rollback or an import, which counts each kind of change.
 * @param {import("./api.js").Preview} plan
 * @param {import("./api.js").Outcome & {overwritten?: string}} outcome
 * @param {string} noun
 */
export function confirmationOf(plan, {count, revision, overwritten}, noun) {
  if (!count) return `The ${noun} is already in effect.`;
  const counts = h("span", {}, ...countsView(plan, false)).textContent;
  return `The ${noun} is done: ${counts} at revision ${revision}.${overwritten ? ` Another client has already changed ${overwritten} again.` : ""}`;
}

/**
 * @param {string} key
 * @param {() => void} done
 */
export function confirmDeleteKey(key, done) {
  propose(`Delete ${key}`, "Not deleted.", async signal => {
    const record = await call("get", {key}, signal);
    return {
      body: [h("p", {}, record.modified ? `The key was last changed at revision ${record.modified}. Its history remains until the next compaction.` : "The key does not exist.")],
      action: record.modified ? "Delete the key" : undefined,
      apply: async () => {
        const outcome = await call("delete", {key, seen: record.modified});
        done();
        return outcome.count ? `Deleted at revision ${outcome.revision}.` : "The key was already deleted.";
      },
    };
  });
}

/** @param {string} key */
export function confirmDeleteFolder(key) {
  propose(`Delete the folder ${key}`, "Not deleted.", async signal => {
    const {count, revision, sample = []} = await call("plan-delete", {key}, signal);
    return {
      body: [
        h("p", {}, h("b", {}, plural(count, "key")), ` ${count === 1 ? "has" : "have"} this prefix at revision ${revision}.`),
        h("p", {class: "hint"}, "Keys with leases, such as locks and service registrations, are deleted too."),
        ...namesView(sample, count),
      ],
      action: count ? `Delete ${plural(count, "key")}` : undefined,
      apply: async () => {
        const outcome = await call("delete-prefix", {key, seen: revision});
        return outcome.count ? `Deleted ${plural(outcome.count, "key")}.` : "The keys were already deleted.";
      },
    };
  });
}

/**
 * @param {string} key
 * @param {boolean} prefix
 * @param {number} revision
 * @param {number} [written] the revision that wrote the value; older than `revision` if it is compacted
 */
export function confirmRollback(key, prefix, revision, written = revision) {
  const leased = h("input", {id: "with-leases", type: "checkbox"});
  const option = h("label", {hidden: true}, leased, " Include keys with leases. A key keeps its current lease; a deleted key returns without one.");
  leased.onchange = propose(`Roll back ${key || "all keys"} to ${written === revision ? "" : "its value from "}revision ${written}`, "Not rolled back.", async signal => {
    const request = {key, prefix, revision, leased: leased.checked};
    const plan = await call("plan-rollback", request, signal);
    option.hidden &&= !plan.leased;
    return {
      body: [
        plan.count ? h("p", {}, "The rollback ", ...countsView(plan, true), `. The state before is revision ${plan.revision}.`) : h("p", {}, "There is nothing to roll back."),
        ...previewView(plan, "rollback"),
      ],
      action: actionOf(plan, "Roll back"),
      inSteps: "Roll back in several transactions",
      apply: async steps => {
        const outcome = await call("rollback", {...request, seen: plan.revision, steps});
        go({revision: 0});
        return confirmationOf(plan, outcome, "rollback");
      },
    };
  }, option);
}

/** @param {string} key */
export function confirmTTL(key) {
  const amount = h("input", {id: "ttl", type: "number", min: 1, value: 1, required: true, autofocus: true, "aria-label": "TTL"});
  const unit = h("select", {id: "ttl-unit", "aria-label": "Unit"},
    ...Object.entries({seconds: 1, minutes: 60, hours: 3600, days: 86400}).map(([name, seconds]) => h("option", {value: seconds, selected: name === "hours"}, name)));
  const never = h("input", {id: "no-ttl", type: "checkbox"}), removal = h("label", {hidden: true}, never, " Remove the TTL, and keep the key");
  const options = h("div", {class: "stack"}, h("label", {class: "bar"}, "Delete the key after", amount, unit), removal);
  never.onchange = propose(`Set the TTL of ${key}`, "The TTL was not changed.", async signal => {
    const {modified, lease} = await call("get", {key}, signal);
    removal.hidden = !lease;
    amount.disabled = unit.disabled = never.checked &&= Boolean(lease);
    return {
      body: [
        h("p", {}, !modified ? "The key does not exist." : never.checked ? "The key keeps its value, and no longer expires."
          : "The key keeps its value, and gets a new lease that nobody renews. The store deletes the key when that lease expires."),
        lease && banner("warn", `The key leaves the lease ${lease}, whose owner can then neither keep the key alive nor delete it by revoking the lease. `,
          "If the key is a lock, it can outlast its holder, or expire while its holder is still running."),
      ],
      action: !modified ? undefined : never.checked ? "Remove the TTL" : "Set the TTL",
      apply: async () => {
        if (!amount.reportValidity()) throw new Failure("invalid", "The TTL is not valid. Enter a whole number, 1 or more.");
        const {granted} = await call("set-ttl", {key, seen: modified, ttl: never.checked ? 0 : amount.valueAsNumber * Number(unit.value)});
        return granted ? `The key expires in ${duration(granted)}.` : "The key no longer expires.";
      },
    };
  }, options);
  amount.select();
  // Enter confirms only once after each edit of the number. A second or repeating Enter thus confirms neither the dialog that
  // it has just opened, nor the new plan that follows a conflict.
  let edited = false;
  amount.oninput = () => { edited = true; };
  amount.onkeydown = event => {
    const confirm = byId("confirm");
    if (event.key !== "Enter" || !edited || confirm.hidden) return;
    edited = false;
    confirm.click();
  };
}

/** @param {string} lease */
export function confirmRevoke(lease) {
  propose(`Revoke the lease ${lease}`, "Not revoked.", async signal => {
    const {exists, count, keys, locks, digest} = await call("plan-revoke", {lease}, signal);
    return {
      body: !exists ? [h("p", {}, "The lease has already expired, or was revoked.")] : [
        count ? h("p", {}, "Revoking the lease ", h("b", {class: "bad"}, `deletes ${plural(count, "key")}`), ":") : h("p", {}, "The lease has no keys."),
        ...namesView(keys, count),
        ...locks.map(k => h("p", {}, h("code", {}, k.key), " belongs to a lock or an election", k.owner && `, for ${k.owner}`, ".")),
        banner("warn", "Revoking doesn't stop the lease's owner. ",
          count > locks.length && "A running holdfast register writes its key again at once, with a new lease. ",
          "A lock's holder may still be running when the next waiter gets the lock. Stop the owner first."),
      ],
      action: !exists ? undefined : count ? `Revoke, deleting ${plural(count, "key")}` : "Revoke the lease",
      apply: async () => {
        const revoked = await call("revoke", {lease, digest});
        return revoked.exists ? `Revoked the lease, and deleted ${plural(revoked.count, "key")}.` : "The lease no longer exists.";
      },
    };
  });
}

/**
 * Shows the diff of an edit, and calls `save` if the user confirms it.
 * @param {string} key
 * @param {string} action "Save" or "Create"
 * @param {import("./api.js").Line[]} lines
 * @param {() => void} save
 */
export function confirmSave(key, action, lines, save) {
  if (dialog.open) return; // the user opened another dialog while the diff was loading
  dialog.replaceChildren(h("div", {id: "review", class: "stack"}, h("h2", {id: "dialog-title"}, `${action} ${key}`),
    h("div", {class: "change"}, diffView(lines)),
    h("div", {class: "bar actions"}, h("button", {id: "cancel", onclick: () => dialog.close()}, "Keep editing"),
      h("button", {id: "confirm", class: "primary", autofocus: true, onclick: () => (dialog.close(), save())}, action))));
  // An Enter that is still held from the editor's button must not confirm.
  byId("confirm").onkeydown = event => !event.repeat;
  dialog.showModal();
}

/**
 * Asks for the name of a new key, and opens the editor for it.
 * @param {string} folder
 */
export function askForKey(folder) {
  const name = h("input", {id: "new-name", class: "key", required: true, autofocus: true, autocomplete: "off", spellcheck: "false", "aria-labelledby": "dialog-title"});
  const form = h("form", {class: "stack"}, h("h2", {id: "dialog-title"}, "Name of the new key"), name,
    h("p", {class: "hint"}, "A slash separates folders. Write \\\\ for a backslash, and \\xNN for any byte."),
    h("div", {class: "bar actions"}, h("button", {type: "button", onclick: () => dialog.close()}, "Cancel"), h("button", {class: "primary"}, "Continue")));
  form.onsubmit = event => {
    event.preventDefault();
    dialog.close();
    go({key: name.value, folder: false, history: false, revision: 0});
  };
  name.value = folder;
  dialog.replaceChildren(form);
  dialog.showModal();
}
