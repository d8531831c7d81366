// Where runs come from: the program that serves this page, or the simulator as WebAssembly in a worker.

/** @import {Catch, Request, Run, Tale} from "./types.js" */

/**
 * @typedef {object} Hunt a build with an unknown bug, what makes it fail, and what it is
 * @property {() => Promise<Catch>} begin
 * @property {(request: Request) => Promise<string>} hint
 * @property {(request: Request) => Promise<string>} reveal
 */

/** @typedef {{tales: () => Promise<Tale[]>, play: (request: Request) => Promise<Run>, hunt?: Hunt, code?: (file: string) => string}} Source */

/** @param {Response} response */
async function checked(response) {
  if (!response.ok) throw new Error((await response.text()).trim() || response.statusText);
  return response.json();
}

/** @param {string} call @returns {(request: Request) => Promise<any>} */
const post = (call) => async (request) => checked(await fetch(`api/${call}`, {method: "POST", headers: {"Content-Type": "application/json"}, body: JSON.stringify(request)}));

/** @type {Source} */
const server = {
  tales: async () => checked(await fetch("api/tales")),
  play: post("play"),
  code: (file) => `code/${file}`,
  hunt: {begin: () => post("hunt")({seed: Math.floor(Math.random() * 2 ** 32)}), hint: post("hint"), reveal: post("reveal")},
};

/**
 * A page that was saved with its simulator says where to find it.
 * @returns {Promise<Source>}
 */
export async function findSource() {
  const saved = /** @type {{holdfast?: import("./worker-source.js").Saved}} */ (/** @type {unknown} */ (window)).holdfast;
  if (!saved) return server;
  const {workerSource} = await import("./worker-source.js");
  return workerSource(saved);
}
