// Starts the page and switches between its views.

import {call, failureOf} from "./api.js";
import {hideClients, showClients} from "./clients.js";
import {hideCluster, showCluster} from "./cluster.js";
import {hideDetail, showDetail} from "./detail.js";
import {banner, byId, inputById, update} from "./dom.js";
import {drafts} from "./drafts.js";
import {startHealth} from "./health.js";
import {live, startPolling, Task, viewStamp} from "./live.js";
import {go, route} from "./route.js";
import {hideServices, showServices} from "./services.js";
import {hideSpace, showSpace} from "./space.js";
import {describeField, isCertain, momentOf, momentView} from "./time.js";
import {hideTree, render, showTree} from "./tree.js";

const asOf = inputById("as-of"), timeNote = byId("time-note");
let noted = 0; // the revision that the note belongs to

/** Goes to the field's point. An uncertain time leaves the page as it is. */
const travel = new Task(async signal => {
  // The tree shows all readable keys. If the roles are hidden, only the selection is known to be readable.
  const {key, folder} = live.access?.hidden ? route() : {key: "", folder: true};
  const moment = await momentOf(asOf.value.trim() || "0", key, folder, signal);
  travel.stop();
  noted = isCertain(moment) ? moment.earliest : route().revision;
  update(timeNote, momentView(moment, asOf), key && moment.time && banner("note", `This holds only for ${key}.`));
  if (isCertain(moment)) go({revision: noted});
}, failure => {
  travel.stop();
  noted = route().revision;
  update(timeNote, banner("bad", failure.message));
}, () => "");

const views = {
  keys: {show: showKeys, hide: () => [travel.stop(), hideTree(), hideDetail()]},
  services: {show: showServices, hide: hideServices},
  clients: {show: showClients, hide: hideClients},
  space: {show: showSpace, hide: hideSpace},
  cluster: {show: showCluster, hide: hideCluster},
};

function showKeys() {
  const {revision} = route();
  travel.stop();
  if (revision !== noted) update(timeNote);
  asOf.value = revision ? String(revision) : "";
  byId("keys").classList.toggle("past", revision > 0);
  for (const id of ["later", "now"]) byId(id).setAttribute("aria-disabled", String(!revision));
  byId("to-keys").setAttribute("href", location.hash || "#keys");
  showTree();
  showDetail();
}

function navigate() {
  for (const [name, view] of Object.entries(views)) {
    const current = name === route().view;
    byId(name).hidden = !current;
    byId("to-" + name).ariaCurrent = current ? "page" : null;
    if (current) view.show();
    else view.hide();
  }
}

/** @param {number} by */
function step(by) {
  const revision = Math.max(1, (route().revision || live.revision) + by);
  go({revision: by > 0 && revision >= live.revision ? 0 : revision});
}

byId("earlier").onclick = () => step(-1);
byId("later").onclick = () => step(1);
byId("now").onclick = () => {
  travel.stop();
  update(timeNote);
  asOf.value = "";
  go({revision: 0});
};
byId("time").onsubmit = event => {
  event.preventDefault();
  travel.start();
};
new Task(async () => describeField(asOf, "As of", "now"), () => {}, viewStamp).start();
addEventListener("draft", render);
addEventListener("beforeunload", event => drafts.size && event.preventDefault());
addEventListener("keydown", event => {
  const busy = event.target instanceof Element && event.target.closest("input, textarea, select, dialog");
  if (event.key !== "/" || busy || event.ctrlKey || event.metaKey) return;
  event.preventDefault();
  inputById(route().view === "services" ? "service-prefix" : "search").focus();
});

try {
  const about = await call("about");
  live.readOnly = about.read_only;
  live.silence = about.silence;
  live.commands = about.commands;
  byId("read-only").hidden = !about.read_only;
  byId("user").textContent = (about.user ? about.user + " at " : "") + about.endpoints[0].replace(/^https?:\/\//, "") + (about.endpoints.length > 1 ? ` +${about.endpoints.length - 1}` : "");
  byId("user").title = about.endpoints.join("\n");
} catch (error) {
  failureOf(error); // the poll reports it
}
startPolling();
startHealth();
addEventListener("hashchange", navigate);
navigate();
