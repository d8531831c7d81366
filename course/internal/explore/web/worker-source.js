// The simulator as WebAssembly, in a worker.

/** @import {Source} from "./source.js" */
/** @import {Request, Run, Tale} from "./types.js" */

/**
 * @typedef {object} Saved what a page without a server knows of its simulator
 * @property {{story: string, run: Run, tales: Tale[]}} first what can be shown before the simulator runs: its own answers, recorded
 * @property {() => Promise<string>} runtime Go's script that starts a module
 * @property {() => Promise<ReadableStream<Uint8Array<ArrayBuffer>>>} part the module, as gzip
 */

const PROGRAM = `
self.onmessage = async ({data}) => {
  if (data.module) {
    const go = new Go();
    const {instance} = await WebAssembly.instantiate(data.module, go.importObject);
    go.run(instance);
    return;
  }
  self.postMessage({id: data.id, answer: self.holdfast(data.request)});
};`;

/** @param {Saved} saved */
async function unzipped(saved) {
  const stream = (await saved.part()).pipeThrough(new DecompressionStream("gzip"));
  return new Uint8Array(await new Response(stream).arrayBuffer());
}

class Simulator {
  /** @param {Saved} saved */
  constructor(saved) {
    /** @type {Map<number, (answer: string) => void>} */
    this.waiting = new Map();
    this.calls = 0;
    /** @type {Run["film"] | undefined} the latest film. The next answer omits the items that it keeps from this film. */
    this.film = undefined;
    this.worker = this.#start(saved);
  }

  /** @param {Saved} saved @returns {Promise<Worker>} */
  async #start(saved) {
    const [runtime, module] = await Promise.all([saved.runtime(), unzipped(saved)]);
    const worker = new Worker(URL.createObjectURL(new Blob([runtime, PROGRAM], {type: "text/javascript"})));
    return new Promise((resolve, reject) => {
      worker.onerror = (e) => reject(new Error(e.message));
      worker.onmessage = ({data}) => {
        if (data.ready) resolve(worker);
        else this.waiting.get(data.id)?.(data.answer);
      };
      worker.postMessage({module});
    });
  }

  /** @param {Request} request @returns {Promise<Run>} */
  async play(request) {
    const worker = await this.worker, id = ++this.calls;
    /** @type {string} */
    const answer = await new Promise((resolve) => {
      this.waiting.set(id, resolve);
      worker.postMessage({id, request: JSON.stringify(request)});
    });
    this.waiting.delete(id);
    const {error, value} = JSON.parse(answer);
    if (error) throw new Error(error);
    for (const [list, count] of Object.entries(value.kept || {})) {
      value.film[list] = (this.film?.[/** @type {"looks" | "frames" | "timers"} */ (list)] || []).slice(0, count).concat(value.film[list] || []);
    }
    this.film = value.film || this.film;
    return value;
  }
}

/** @param {Saved} saved @returns {Source} */
export function workerSource(saved) {
  /** @type {Simulator | undefined} */
  let started;
  const simulator = () => started ??= new Simulator(saved);
  const recorded = (/** @type {Request} */ request) => request.story === saved.first.story && Object.keys(request).length === 1;
  setTimeout(simulator, 200); // loads while the user reads the home page or the first lesson
  return {
    tales: async () => saved.first.tales,
    play: async (request) => (recorded(request) ? saved.first.run : simulator().play(request)),
  };
}
