// What the examples share: how they open a client, and how they handle requests with an unclear outcome.
//
// A request has three outcomes: done, refused, and unclear. Unclear means that the member or the leader failed after the
// request was sent: it may have been done. retry() repeats such a request, so it must do no harm when it is done twice.
import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import tls from 'node:tls';
import { Etcd3, isRecoverableError } from 'etcd3';

// Node refuses an IP address as the server name of a TLS handshake, but grpc-js 1.14 passes the address there.
// Without that name, Node still checks the member's certificate against the address.
const connectTLS = tls.connect;
tls.connect = (options, ...rest) => connectTLS(isIP(options.servername) ? { ...options, servername: undefined } : options, ...rest);

/** Opens a client for all members of --endpoints=URL,URL or $ENDPOINTS; the default is a server on this machine. */
export function open() {
  const flag = process.argv.find((a) => a.startsWith('--endpoints='));
  const hosts = flag ? flag.slice('--endpoints='.length).split(',') : (process.env.ENDPOINTS ?? 'http://localhost:2379').split(',');
  return new Etcd3({
    hosts,
    ...credentials(),
    dialTimeout: 3000,
    // The deadline of one request; an election takes one to two seconds. Watches and keep-alives have none.
    defaultCallOptions: (call) => (call.isStream ? {} : { deadline: Date.now() + 4000 }),
  });
}

/** Returns the options for TLS and a login. docs/clients.md describes the variables. */
function credentials() {
  const { TLS_DIR: dir, LOGIN_USER: username, LOGIN_PASSWORD: password } = process.env;
  const read = (name) => readFileSync(`${dir}/${name}`);
  return {
    credentials: dir && { rootCertificate: read('ca.crt'), certChain: read('client.crt'), privateKey: read('client.key') },
    auth: username && { username, password },
  };
}

/** Calls attempt until its outcome is clear. */
export async function retry(attempt) {
  for (let wait = 50; ; wait = Math.min(2 * wait, 1000)) {
    try {
      return await attempt();
    } catch (error) {
      if (!unclear(error)) throw error;
    }
    await sleep(wait);
  }
}

/** Reports whether a request that failed with this error may have been done nevertheless. */
export function unclear(error) {
  return isRecoverableError(error) || /UNAVAILABLE|DEADLINE_EXCEEDED|timed? ?out|leader changed|no leader/i.test(String(error));
}

export const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
