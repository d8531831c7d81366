// The dialogs that export and import a prefix. Options show their flags, which the messages of "holdfast kv" use.

import {call, Failure} from "./api.js";
import {actionOf, confirmationOf, previewView, propose} from "./dialogs.js";
import {countsView} from "./diff.js";
import {banner, bytes, h, plural} from "./dom.js";

const fileBytesMax = 32 << 20; // the process checks too; this check spares the upload
const importFormats = ["auto", "export", "nested", "etcdctl", "consul", "properties", "env", "toml"];
const typingPause = 250; // milliseconds

/**
 * @param {HTMLInputElement} box
 * @param {string} text
 * @param {string} flag
 */
function choice(box, text, flag) {
  return h("label", {}, box, ` ${text} `, h("code", {}, flag));
}

/** @param {string} id */
function checkbox(id) {
  return h("input", {id, type: "checkbox"});
}

/** @param {string[]} notes */
function notesView(notes) {
  return notes.map(note => banner(note.startsWith("Warning") ? "warn" : "note", note));
}

/**
 * @param {string} key
 * @param {number} revision 0 for the current revision
 */
export function offerExport(key, revision) {
  const format = h("select", {id: "format"}, ...["json", "yaml", "env", "properties", "toml"].map(name => h("option", {}, name)));
  const nested = checkbox("nested"), leased = checkbox("with-leases");
  const options = h("div", {class: "options"}, h("label", {class: "bar"}, "Format", h("code", {}, "-o"), format),
    choice(nested, "For an application, with each slash as a level of nesting", "--nested"), choice(leased, "Include keys with leases", "--leased"));
  options.onchange = propose(`Export ${key || "all keys"}`, "Not exported.", async signal => {
    const name = `${key.match(/[\p{L}\p{N}_]+/gu)?.join("-").slice(-100) ?? "keys"}.${format.value}`;
    const file = await call("export", {key, revision, format: format.value, nested: nested.checked, leased: leased.checked}, signal);
    const content = bytesOf(file.content ?? "");
    return {
      body: [h("p", {}, h("code", {}, name), " has ", h("b", {}, plural(file.count, "key")), ` of revision ${file.revision}, in ${bytes(content.length)}.`), ...notesView(file.notes)],
      action: file.count ? "Download" : undefined,
      harmless: true,
      apply: async () => {
        download(name, content);
        return `Exported ${plural(file.count, "key")} at revision ${file.revision}.`;
      },
    };
  }, options);
}

/** @param {string} base64 */
function bytesOf(base64) {
  const text = atob(base64), content = new Uint8Array(text.length);
  for (let i = 0; i < text.length; i++) content[i] = text.charCodeAt(i);
  return content;
}

/**
 * @param {string} name
 * @param {Uint8Array<ArrayBuffer>} content
 */
function download(name, content) {
  const href = URL.createObjectURL(new Blob([content], {type: "application/octet-stream"}));
  h("a", {href, download: name}).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000); // the browser may first ask where to save
}

/**
 * Returns a file's exact bytes in base64.
 * @param {File} file
 * @returns {Promise<string>}
 */
function read(file) {
  return new Promise((resolve, reject) => {
    if (file.size > fileBytesMax) throw new Failure("invalid", `The file exceeds the limit of ${fileBytesMax >> 20} MiB. Split it by prefix.`);
    const reader = new FileReader();
    reader.onload = () => resolve(String(reader.result).split(",")[1] ?? "");
    reader.onerror = () => reject(new Failure("invalid", "The file can't be read, or has changed since you chose it. Choose it again."));
    reader.readAsDataURL(file);
  });
}

/** @param {string} folder */
export function confirmImport(folder) {
  const field = {class: "key", autocomplete: "off", spellcheck: "false"};
  const chooser = h("input", {id: "file", type: "file"});
  const prefix = h("input", {...field, id: "prefix", value: folder, placeholder: "an export's own prefix"});
  const strip = h("input", {...field, id: "strip", "aria-label": "Prefix to remove"});
  const strips = checkbox("strips"), prune = checkbox("prune"), leased = checkbox("with-leases");
  const format = h("select", {id: "format"}, ...importFormats.map(name => h("option", {}, name)));
  const number = h("input", {id: "document", type: "number", min: 1, max: 9999, placeholder: "only one"});
  const whole = h("input", {...field, id: "whole"});
  const options = h("div", {class: "options"}, h("label", {class: "bar"}, "File", chooser),
    h("label", {class: "bar"}, "Write under", h("code", {}, "--prefix"), prefix),
    h("div", {class: "bar"}, choice(strips, "Remove a prefix from the file's keys", "--strip-prefix"), strip),
    choice(prune, "Delete the keys under the prefix that the file lacks", "--prune"), choice(leased, "Also change keys with leases", "--leased"),
    h("details", {id: "reading"}, h("summary", {}, "How to read the file ", h("code", {}, "--format --document --whole")),
      h("label", {class: "bar"}, "Format", h("code", {}, "--format"), format),
      h("label", {class: "bar"}, "Document", h("code", {}, "--document"), number),
      h("label", {class: "bar"}, "Store the file as it is, under the name", h("code", {}, "--whole"), whole)));
  // A browser reports no change if the same file is chosen again after an edit.
  chooser.onclick = () => {
    chooser.value = "";
    show();
  };
  const show = options.oninput = propose("Import a file", "Not imported.", async signal => {
    strip.disabled = !strips.checked;
    format.disabled = number.disabled = whole.value !== "";
    const file = chooser.files?.[0];
    if (!file) return {body: [h("p", {class: "hint"}, formatsText)], apply: async () => ""};
    await new Promise(resolve => setTimeout(resolve, typingPause));
    if (signal.aborted) throw new Failure("unavailable", "The request was canceled.");
    const content = await read(file);
    return proposeImport({
      key: prefix.value, strip: strips.checked ? strip.value : null, prune: prune.checked, leased: leased.checked,
      parser: format.value, document: Math.trunc(Number(number.value)), whole: whole.value, name: file.name, content,
    }, signal);
  }, options);
}

const formatsText = "Choose an export, the JSON output of etcdctl or Consul, or a JSON, YAML, TOML, .properties or .env file. "
  + "Nothing is written until you confirm the preview. The command holdfast kv import has further options.";

/**
 * @param {{prune: boolean, whole: string} & Record<string, unknown>} request
 * @param {AbortSignal} signal
 * @returns {Promise<import("./dialogs.js").Proposal>}
 */
async function proposeImport(request, signal) {
  const plan = await call("plan-import", request, signal);
  const unchanged = plan.unchanged > 0 && ` ${plural(plan.unchanged, "key")} ${plan.unchanged === 1 ? "stays" : "stay"} unchanged.`;
  return {
    body: [
      plan.count ? h("p", {}, "The import ", ...countsView(plan, true), ".", unchanged, ` The state before is revision ${plan.revision}.`)
        : h("p", {}, "There is nothing to import.", unchanged),
      !request.prune && !request.whole && h("p", {}, "Keys that the file lacks stay as they are. To delete those keys, select ", h("code", {}, "--prune"), "."),
      ...plan.hazards.map(hazard => banner("bad", "Warning: " + hazard)),
      ...notesView(plan.notes),
      ...previewView(plan, "import"),
    ],
    action: actionOf(plan, "Import"),
    inSteps: "Import in several transactions",
    apply: async steps => confirmationOf(plan, await call("import", {...request, seen: plan.revision, steps}), "import"),
  };
}
