// The applications of Node's etcd3, with its default retries. application.go defines the commands and reports.
import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import tls from 'node:tls';
import { Etcd3, EtcdLockFailedError, isRecoverableError } from 'etcd3';

const TTL_SECONDS = 30;
const ATTEMPT_MS = 5000;
const WORK_INTERVAL_MS = 1000;
const [password, certificates] = process.argv.slice(2);
let finished = false;

// As in examples/node/connect.mjs, an IP address must not be the server name of a handshake.
const connectTLS = tls.connect;
Object.assign(tls, {
  /** @type {(options: tls.ConnectionOptions, connected: () => void) => tls.TLSSocket} */
  connect: (options, connected) => connectTLS(isIP(options.servername ?? '') ? { ...options, servername: undefined } : options, connected),
});

/** @param {unknown} error */
const unknownOutcome = (error) =>
  error instanceof Error && (isRecoverableError(error) || /UNAVAILABLE|deadline.exceeded|circuit breaker/i.test(error.message));

/**
 * Sends an idempotent request until its outcome is known, as the manual's examples do.
 * @template T
 * @param {() => Promise<T>} request
 */
async function repeat(request) {
  for (; ; await sleep(100)) {
    try {
      return await request();
    } catch (error) {
      if (!unknownOutcome(error)) throw error;
    }
  }
}

class Application {
  /** @type {Promise<void> | undefined} */
  put;

  /** @param {string[]} words */
  constructor([id, use, role, key, urls]) {
    this.id = id;
    this.use = use;
    this.role = role;
    this.key = key;
    const read = (/** @type {string} */ name) => readFileSync(`${certificates}/${name}`);
    this.client = new Etcd3({
      hosts: urls.split(','),
      auth: password ? { username: 'app', password } : undefined,
      credentials: certificates ? { rootCertificate: read('ca.crt'), certChain: read('app.crt'), privateKey: read('app.key') } : undefined,
      defaultCallOptions: (call) => (call.isStream || call.method === 'put' ? {} : { deadline: Date.now() + ATTEMPT_MS }),
    });
    (use === 'lock' ? this.rounds(() => this.takeTurn()) : this.configure())
      .then(() => this.report('done'), (error) => this.exit(`stopped request: ${error}`));
  }

  /** @param {string} text */
  report(text) {
    console.log(this.id, text.replaceAll('\n', ' '));
  }

  /** @param {string} report */
  exit(report) {
    this.report(report);
    this.client.close();
  }

  /**
   * Calls work at intervals, and a last time after the command finish.
   * @param {(name: string) => Promise<void>} work
   */
  async rounds(work) {
    for (let n = 0, last = false; !last; n++) {
      last = finished;
      await work(`${this.id}-${n}`);
      this.report('ready');
      if (!finished) await sleep(WORK_INTERVAL_MS);
    }
  }

  /**
   * Writes puts if key was created at this revision.
   * @param {string} key
   * @param {number} created
   * @param {Record<string, string>} puts
   */
  async commit(key, created, puts) {
    const ops = Object.entries(puts).map(([name, value]) => this.client.put(name).value(value));
    return (await repeat(() => this.client.if(key, 'Create', '==', created).then(...ops).commit())).succeeded;
  }

  async configure() {
    this.report('watching 1');
    const watcher = this.client.watch().prefix(this.key).startRevision('1').watcher();
    watcher.on('data', (r) => this.report(`saw ${r.header.revision} ${r.events.map((e) => `${e.kv.mod_revision}=${e.kv.value}`).join(' ')}`));
    watcher.on('error', (error) => this.exit(`stopped watch: ${error}`));
    await new Promise((resolve) => watcher.once('connected', resolve));
    await this.rounds(async (name) => {
      const version = `config-history/${name}`;
      await this.commit(version, 0, { [this.key]: name, [version]: this.id });
      this.report(`wrote ${version}`);
    });
    await this.put;
  }

  /** The library repeats this put by itself, so the put may be applied twice, and isn't reported. */
  async putOnce() {
    await this.client.put(`once/${this.id}`).exec().catch((error) => this.exit(`stopped put: ${error}`));
  }

  /**
   * The library's lock has no queue. An attempt with an unknown outcome may have acquired the lock.
   * @param {string} key
   */
  async acquire(key) {
    for (; ; await sleep(WORK_INTERVAL_MS)) {
      const lock = this.client.lock(key).ttl(TTL_SECONDS);
      try {
        return await lock.acquire();
      } catch (error) {
        if (error instanceof EtcdLockFailedError) this.report('ready');
        else if (!unknownOutcome(error)) throw error;
        await repeat(() => lock.release());
      }
    }
  }

  async takeTurn() {
    const key = `${this.key}/key`;
    const lock = await this.acquire(key);
    const lease = await lock.leaseId();
    this.report(`lease ${lease}`);
    const { header, kvs } = await repeat(() => this.client.get(key).exec());
    this.report(`acquired ${header.revision}`);
    const token = kvs[0]?.lease === lease ? Number(kvs[0].create_revision) : -1;
    const write = async () => {
      if (!(await this.commit(key, token, { [`fenced/${this.key}`]: String(token) }))) this.exit('lost the key');
    };
    await write();
    await (this.role === 'busy' ? sleep(WORK_INTERVAL_MS / 2).then(write) : this.rounds(write));
    await repeat(() => lock.release());
  }
}

/** @type {Application[]} */
const applications = [];
for await (const line of createInterface({ input: process.stdin })) {
  const [command, ...words] = line.split(' ');
  if (command === 'start') applications.push(new Application(words));
  if (command === 'finish') finished = true;
  for (const a of applications) {
    if (command === 'put' && a.use === 'configuration') a.put = a.putOnce();
  }
}
process.exit(0);
