// Where runs come from: the program that serves this page, or the simulator as WebAssembly in a worker.

/** @import {Request, Run, Tale} from "./types.js" */

/**
 * @typedef {object} Hunt a build with an unknown bug, what makes it fail, and what it is
 * @property {(anyBug: boolean, signal: AbortSignal, report: (progress: string) => void) => Promise<Request>} find the request for a failing run
 * @property {(request: Request) => Promise<string>} hint
 * @property {(request: Request) => Promise<string>} reveal
 */

/** @typedef {{tales: () => Promise<Tale[]>, play: (request: Request, signal?: AbortSignal) => Promise<Run>, hunt?: Hunt, code?: (file: string) => string}} Source */

const UNREACHABLE = `The explorer's server at ${location.host} does not respond. Start "holdfast explore" again, and then repeat your action.`;

/**
 * Calls the server. A request without a body is a GET.
 * @param {string} name
 * @param {object} [body]
 * @param {AbortSignal} [signal]
 * @param {(response: Response) => Promise<any>} read
 */
async function call(name, body, signal, read = (response) => response.json()) {
  try {
    const response = await fetch(`api/${name}`, body && {method: "POST", headers: {"Content-Type": "application/json"}, body: JSON.stringify(body), signal});
    if (!response.ok) throw new Error((await response.text()).trim() || response.statusText);
    return await read(response);
  } catch (e) {
    // Browsers report a failed connection as a TypeError, each in its own words.
    throw e instanceof TypeError ? new Error(UNREACHABLE, {cause: e}) : e;
  }
}

/** Reads the lines of a hunt's response (huntStep in server.go). @param {Response} response @param {(progress: string) => void} report */
async function followHunt(response, report) {
  const reader = /** @type {ReadableStream} */ (response.body).pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = "", chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    const lines = (rest + chunk.value).split("\n");
    rest = lines.pop() || "";
    for (const {progress, error, found} of lines.map((line) => JSON.parse(line))) {
      if (error) throw new Error(error);
      if (found) return found;
      report(progress);
    }
  }
  throw new Error(UNREACHABLE);
}

/** @type {Source} */
const server = {
  tales: () => call("tales"),
  play: (request, signal) => call("play", request, signal),
  code: (file) => `code/${file}`,
  hunt: {
    find: (anyBug, signal, report) => call("hunt", {seed: Math.floor(Math.random() * 2 ** 32), anyBug}, signal, (response) => followHunt(response, report)),
    hint: (request) => call("hint", request),
    reveal: (request) => call("reveal", request),
  },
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
