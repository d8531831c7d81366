// The editor of a key's value.

import {call, failureOf} from "./api.js";
import {CodeField} from "./code.js";
import {confirmDeleteKey, confirmRollback, confirmSave, confirmTTL} from "./dialogs.js";
import {diffView} from "./diff.js";
import {banner, h, toast, update} from "./dom.js";
import {attempts, discard, drafts, settle} from "./drafts.js";
import {live, reloadAll} from "./live.js";
import {ObjectTree} from "./object.js";
import {failureText, Problem} from "./problem.js";

/** @typedef {import("./api.js").KeyRecord} KeyRecord */
/** @typedef {{key: string, seen: number, value: {text: string}}} Edit a request to save */

const undone = "Not saved.";

/** @type {Record<string, string>} */
const formNotes = {
  crlf: "Lines end in CR LF, and are saved that way.",
  escaped: "The value has bytes that a text field would alter or hide. They are shown as \\xNN, and a backslash as \\\\.",
};

export class Editor {
  /** @type {KeyRecord | undefined} the state that the text is based on */
  #base;
  /** @type {KeyRecord | undefined} */
  #current;
  #saving = false;
  #unanswered = false; // the shown failure is that of a save with an unknown outcome
  #syntaxChosen = false;
  #asStored = false; // the user has chosen the stored text over formatted JSON or an object's tree
  #revealed = false; // the user has asked for a Secret's data
  #checkTimer = 0;
  #checking = new AbortController();

  #text = h("textarea", {id: "value", "aria-label": "Value", "aria-describedby": "verdict", spellcheck: "false", autocapitalize: "off", autocomplete: "off"});
  #field = new CodeField(this.#text);
  #syntax = h("select", {id: "syntax", "aria-label": "Syntax check"},
    h("option", {value: ""}, "No check"), h("option", {value: "json"}, "JSON"), h("option", {value: "yaml"}, "YAML"), h("option", {value: "toml"}, "TOML"));
  #verdict = h("span", {id: "verdict", role: "status"});
  #notes = h("div", {id: "notes", class: "stack"});
  #problem = new Problem(h("div", {id: "problem", role: "alert"}));
  #buttons = h("span", {class: "bar push"});
  #views = h("div", {id: "views", class: "bar"});
  #object = h("div", {id: "object"});
  #tree = new ObjectTree(() => this.#render());
  element = h("div", {id: "editor", class: "stack", hidden: true}, this.#views, this.#notes, this.#problem.element, this.#object, this.#field.element,
    h("div", {class: "bar"}, this.#syntax, this.#verdict, this.#buttons));

  /**
   * @param {string} key
   * @param {number} revision 0 for the current value, which alone can be edited
   */
  constructor(key, revision) {
    this.key = key;
    this.revision = revision;
    this.#text.oninput = () => this.#edited();
    this.#syntax.onchange = () => {
      this.#syntaxChosen = true;
      this.#field.draw(this.#syntax.value);
      if (!this.#unanswered) this.#dismiss();
      this.#check();
      this.#render();
    };
    this.element.onkeydown = event => {
      if (event.key !== "s" || !event.ctrlKey && !event.metaKey) return;
      event.preventDefault();
      if (this.#canSave()) this.#review();
    };
  }

  get #draft() {
    return this.revision ? undefined : drafts.get(this.key);
  }

  /** The revision that a save replaces. */
  get #seen() {
    return this.#draft?.seen ?? this.#base?.modified ?? 0;
  }

  /**
   * Shows the key's latest state. An unsaved edit is never replaced.
   * @param {KeyRecord} record
   */
  show(record) {
    const first = !this.#base, draft = this.#draft;
    if (first && draft) {
      this.#asStored = draft.asStored;
      this.#revealed = true;
      this.#load(draft.base, draft.text);
    }
    if (!this.#saving) this.#take(record);
    // The read began after the failure. A delayed save can still take effect, and is then recognized too.
    if (this.#unanswered && record.modified === this.#seen) {
      this.#unanswered = false;
      this.#problem.note(undone, "The outage has ended, and the key was unchanged.");
    }
    this.#render();
    if (first && !record.modified && this.#editable()) this.#text.focus();
  }

  /**
   * Takes the key's latest state, and returns whether that state is the result of this page's save.
   * @param {KeyRecord} record
   */
  #take(record) {
    const settled = !this.revision && settle(this.key, record);
    this.#current = record;
    if (settled) this.#dismiss();
    if (!this.#draft && record.modified !== this.#base?.modified) this.#load(record);
    return settled;
  }

  /** Removes a failure or a conflict, which concerned another text or state. */
  #dismiss() {
    this.#unanswered = false;
    this.#problem.replace();
  }

  /** @param {KeyRecord} record */
  #formats(record) {
    return Boolean(record.formatted) && !this.#asStored;
  }

  /** @param {KeyRecord} record */
  #textOf(record) {
    return this.#formats(record) && record.formatted || record.value.text;
  }

  /**
   * @param {KeyRecord} base
   * @param {string} text
   */
  #load(base, text = this.#textOf(base)) {
    if (!this.#syntaxChosen && (base.syntax || !this.#base)) this.#syntax.value = base.syntax;
    this.#base = base;
    if (this.#text.value !== text) this.#text.value = text;
    this.#field.draw(this.#syntax.value);
    this.#dismiss();
    this.#check();
  }

  #edited() {
    const base = /** @type {KeyRecord} */ (this.#base), text = this.#text.value;
    if (text === this.#textOf(base) && base.modified === this.#current?.modified) drafts.delete(this.key);
    else drafts.set(this.key, {base, seen: this.#seen, text, asStored: this.#asStored});
    if (!this.#syntaxChosen && !base.modified && !base.syntax) this.#syntax.value = /^\s*\{\s*"/.test(text) ? "json" : "";
    this.#field.draw(this.#syntax.value);
    if (!this.#unanswered) this.#dismiss();
    clearTimeout(this.#checkTimer);
    this.#checkTimer = setTimeout(() => this.#check(), 250);
    this.#render();
  }

  #discard() {
    discard(this.key);
    if (this.#current) this.#load(this.#current);
    this.#render();
    this.#text.focus();
  }

  #editable() {
    return !this.revision && !live.readOnly && Boolean(this.#current?.writable);
  }

  #canSave() {
    return this.#editable() && !this.#saving && Boolean(this.#draft || !this.#base?.modified);
  }

  #value() {
    return {text: this.#text.value, form: this.#base && this.#formats(this.#base) ? "text" : this.#base?.value.form};
  }

  /**
   * Shows the choice between the readable and the stored value, and an object's tree. Returns whether the text is shown.
   * @param {KeyRecord} base
   */
  #renderViews(base) {
    const {object, formatted} = base, concealed = Boolean(object?.secret) && !this.#revealed, busy = Boolean(this.#draft) || this.#saving;
    const asTree = object?.fields && (concealed || !this.#asStored) && object.fields;
    /** @type {(id: string, label: string, asStored: boolean) => HTMLElement} */
    const choice = (id, label, asStored) => h("button", {id, "aria-pressed": String(asStored === this.#asStored), disabled: busy,
      title: busy && "Save or discard the edit first", onclick: () => (this.#asStored = asStored, this.#load(base), this.#render())}, label);
    update(this.#views,
      object && h("b", {id: "summary"}, object.summary),
      object?.secret && h("button", {id: "reveal", disabled: busy, onclick: () => (this.#revealed = concealed, this.#render())}, concealed ? "Show the data" : "Hide the data"),
      (formatted || object?.fields) && !concealed && h("span", {class: "choices push"}, choice("readable", formatted ? "Formatted" : "Decoded", false), choice("as-stored", "As stored", true)));
    update(this.#object, asTree && this.#tree.view(asTree, !concealed),
      asTree && h("p", {class: "hint"}, "Read-only. A number stands for a protobuf field whose name only Kubernetes knows."));
    return !asTree && !concealed;
  }

  #render() {
    const base = /** @type {KeyRecord} */ (this.#base), current = /** @type {KeyRecord} */ (this.#current);
    const editable = this.#editable(), outdated = !this.#saving && current.modified !== this.#seen;
    const asText = this.#renderViews(base), formats = this.#formats(base);
    this.element.hidden = false;
    this.#text.readOnly = !editable || this.#saving;
    this.#field.element.hidden = this.#syntax.hidden = this.#verdict.hidden = !asText || !editable && !base.modified;
    update(this.#notes,
      outdated && !this.#problem.element.querySelector("#conflict") && banner("warn", current.modified
        ? `The key changed at revision ${current.modified}, while you were editing. Save shows the difference before it writes anything.`
        : "The key was deleted while you were editing."),
      !current.writable && !live.readOnly && banner("note", "This user may read this key, but not change it."),
      asText && !formats && formNotes[base.value.form] && banner("note", formNotes[base.value.form]));
    update(this.#buttons,
      editable && current.modified > 0 && !this.#draft && h("button", {id: "set-ttl", onclick: () => confirmTTL(this.key)}, "Set TTL…"),
      editable && current.modified > 0 && h("button", {id: "delete", class: "danger", onclick: () => confirmDeleteKey(this.key, () => this.#discard())}, "Delete…"),
      editable && this.#draft && h("button", {id: "discard", onclick: () => this.#discard()}, "Discard"),
      editable && asText && h("button", {id: "save", class: "primary", "aria-keyshortcuts": "Control+S Meta+S", "aria-disabled": String(!this.#canSave()),
        onclick: () => this.#canSave() && this.#review()}, this.#saving ? "Saving…" : this.#seen ? "Save…" : "Create…"),
      this.revision > 0 && !live.readOnly && current.writable &&
        h("button", {id: "roll-back", onclick: () => confirmRollback(this.key, false, this.revision)}, `Roll back to revision ${this.revision}…`));
    this.element.dispatchEvent(new Event("draft", {bubbles: true}));
  }

  async #check() {
    this.#checking.abort();
    const {signal} = this.#checking = new AbortController();
    const noValue = !this.#base?.modified && !this.#text.value; // the key is deleted, or not created yet
    const syntax = noValue ? "" : this.#syntax.value;
    let problem, warning;
    try {
      ({error: problem, warning} = await call("check", {value: this.#value(), syntax}, signal));
    } catch (error) {
      const failure = failureOf(error);
      if (failure.kind !== "invalid") return;
      problem = {line: 0, text: failure.message};
    }
    const remark = problem ?? warning, line = remark?.line;
    this.#text.setAttribute("aria-invalid", String(Boolean(problem)));
    this.#field.markError(problem?.line);
    this.#verdict.className = problem ? "bad" : warning ? "warn" : "good";
    if (remark) update(this.#verdict, line ? h("button", {onclick: () => this.#field.select(line)}, `Line ${line}`) : "", " " + remark.text);
    else update(this.#verdict, syntax && `Valid ${syntax.toUpperCase()}`);
  }

  /** Shows the diff of the edit, and saves the edit if the user confirms. */
  async #review() {
    const edit = this.#edit(this.#seen), plan = await this.#send("plan-save", edit);
    if (!plan) return;
    const lines = plan.lines ?? [{op: "\\", parts: ["the key already has this value"]}];
    if (!this.element.isConnected) toast(`${this.key} was not saved. The edit is kept.`);
    else confirmSave(this.key, edit.seen ? "Save" : "Create", lines, () => this.#save(edit, plan.mine));
  }

  /** @param {number} seen the revision of the value to replace */
  #edit(seen) {
    const stored = this.#base && this.#formats(this.#base) ? this.#base.value : undefined;
    return {key: this.key, seen, value: this.#value(), stored, syntax: this.#syntax.value};
  }

  /**
   * @param {Edit} edit
   * @param {import("./api.js").Value} stored
   */
  #save(edit, stored) {
    const attempt = {key: this.key, text: edit.value.text, stored};
    attempts.add(attempt);
    return this.#send("save", edit, () => attempts.delete(attempt));
  }

  /**
   * Sends an edit, and shows a conflict or a failure. The text is read-only until the response arrives. Returns the result,
   * unless it is a conflict, or shows that a save has taken effect and no draft is left.
   * @param {"plan-save" | "save"} operation
   * @param {Edit} edit
   * @param {() => void} [decided] is called unless the outcome is unknown
   * @returns {Promise<import("./api.js").Saved | undefined>}
   */
  async #send(operation, edit, decided) {
    let result;
    this.#saving = true;
    this.#unanswered = false;
    this.#text.focus();
    this.#problem.replace();
    this.#render();
    try {
      result = await call(operation, edit);
    } catch (error) {
      const failure = failureOf(error);
      this.#unanswered = failure.kind === "unknown";
      if (!this.element.isConnected) toast(`${this.key}: ${failureText(undone, failure)}`);
      else this.#problem.show(undone, failure);
    }
    this.#saving = false;
    const settled = result && this.#take(result.current);
    if (!this.#unanswered) decided?.();
    if (result?.conflict && !settled) this.#problem.replace(this.#conflictView(result));
    this.#render();
    reloadAll();
    if (settled && result?.conflict && this.#draft) this.#review(); // the other change was this page's earlier save
    return settled || result?.conflict ? undefined : result;
  }

  /** @param {import("./api.js").Saved} conflict */
  #conflictView({current, lines = [], mine}) {
    return h("div", {id: "conflict", class: "stack"},
      h("p", {}, h("b", {class: "bad"}, "Conflict: nothing was saved. "), current.modified
        ? `The key changed at revision ${current.modified}. Your value would change the stored value as follows.`
        : "The key has been deleted. Your value would create it again, without a lease."),
      diffView(lines),
      h("div", {class: "bar"},
        h("button", {id: "take-theirs", onclick: () => this.#discard()}, "Discard my edit"),
        h("button", {id: "overwrite", class: "danger", onclick: () => this.#save(this.#edit(current.modified), mine)}, current.modified ? "Overwrite with my value" : "Create the key again")));
  }
}
