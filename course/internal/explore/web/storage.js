// The storage views: a member's WAL, MVCC store and snapshots, and the clients' history.

/** @import {Film} from "./film.js" */
/** @import {Run} from "./types.js" */
/** @import {Moment, StorageFilm} from "./storage-data.js" */
import {drawHistory} from "./storage-history.js";
import {drawStore} from "./storage-mvcc.js";
import {drawFiles} from "./storage-snapshot.js";
import {drawWAL} from "./storage-wal.js";

/** @type {{name: string, label: string, heading: string, draw: (storage: StorageFilm, at: Moment) => (Node | string)[]}[]} */
const STORAGE_VIEWS = [
  {name: "wal", label: "WAL", heading: "Write-ahead log", draw: drawWAL},
  {name: "mvcc", label: "MVCC", heading: "Key-value store", draw: drawStore},
  {name: "snapshot", label: "Snapshots", heading: "Files", draw: drawFiles},
  {name: "history", label: "History", heading: "History of the clients", draw: drawHistory},
];

/** @param {Run} run @returns {StorageFilm | undefined} */
const storageOf = (run) => /** @type {{storage?: StorageFilm}} */ (run.film).storage;

/** The views that a run has data for, in tab order. @param {Film} film @returns {{name: string, label: string, heading: string}[]} */
export function storageViews(film) {
  const storage = storageOf(film.run);
  return storage ? STORAGE_VIEWS.filter((v) => v.name !== "history" || storage.verdicts) : [];
}

/** The times at which a view changes. @param {Run} run @returns {number[]} */
export function storageMoments(run) {
  const s = storageOf(run);
  return s ? [s.disks, s.stores, s.verdicts, ...(s.watches ?? []).map((w) => w.events)].flatMap((list) => (list ?? []).map((l) => l.at)) : [];
}

/** Draws one view of one member. @param {HTMLElement} root @param {Moment} at */
export function drawStorage(root, at) {
  const storage = storageOf(at.film.run), view = STORAGE_VIEWS.find((v) => v.name === at.view);
  const page = document.createElement("div");
  page.className = `st st-${at.view}`;
  if (storage && view) page.append(...view.draw(storage, at));
  root.replaceChildren(page);
}
