import { randomUUID } from 'node:crypto';
import type { Readable } from 'node:stream';
import { json } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';
import type { LoggerService } from '@backstage/backend-plugin-api';
import {
  API_VERSION,
  isProblemDocument,
  type Page,
  type Query,
  SkeinError,
  UNREACHABLE,
  withQuery,
} from '@skein/backstage-plugin-common';
import { Agent, request } from 'undici';
import type { Settings } from './settings';

const CONNECT_MILLIS = 2_000;
/** Reads come from a node's memory. */
const READ_MILLIS = 5_000;
/** A little more than a node's own limit. */
const SLOW_MILLIS = 125_000;
/** The fleet elects a new leader within this time. */
const ELECTION_MILLIS = 10_000;
const RETRY_MILLIS = 500;
/** A node that has not heard from the leader for this long is cut off. */
const STALE_MILLIS = 10_000;
const NODE_IS_UNAVAILABLE = ['LEDGER_UNAVAILABLE', 'SHUTTING_DOWN'];
const PAGE_SIZE = 1000;

export type Call<T> = {
  path: string;
  /** Makes the call a POST. */
  body?: string;
  /** Whether a read may wait for a warehouse, or for documents of other nodes. */
  slow?: boolean;
  read?: (body: Readable) => Promise<T>;
};

/** Calls the nodes, beginning with the one that answered last. */
export class Fleet {
  readonly #settings: Settings;
  readonly #logger: LoggerService;
  readonly #agent: Agent;
  #preferred = 0;

  constructor(settings: Settings, logger: LoggerService) {
    this.#settings = settings;
    this.#logger = logger;
    this.#agent = new Agent({ connect: { ca: settings.ca, timeout: CONNECT_MILLIS } });
  }

  /** Reads with the plugin's own token. The answer has everything that was recorded before the call. */
  read<T>(path: string, query: Query = {}): Promise<T> {
    return this.call(this.#settings.token, { path: withQuery(path, { ...query, current: true }) });
  }

  async readAll<T>(path: string, query: Query = {}): Promise<T[]> {
    const items: T[] = [];
    let cursor: string | null = null;
    do {
      const page: Page<T> = await this.read(path, { ...query, limit: PAGE_SIZE, cursor });
      items.push(...page.items);
      cursor = page.next;
    } while (cursor);
    return items;
  }

  /** Writes are repeated too: a policy has an idempotency key, and an action names the phase that was seen. */
  async call<T>(token: string, call: Call<T>): Promise<T> {
    const { nodes } = this.#settings;
    const headers = {
      authorization: `Bearer ${token}`,
      'idempotency-key': randomUUID(),
      'skein-api-version': API_VERSION,
    };
    const deadline = Date.now() + ELECTION_MILLIS;
    for (;;) {
      let unavailable: SkeinError | undefined;
      const failures: string[] = [];
      for (const index of nodes.map((_, step) => (this.#preferred + step) % nodes.length)) {
        try {
          const answer = await this.#callNode(nodes[index], headers, call);
          this.#preferred = index;
          return answer;
        } catch (error) {
          if (!(error instanceof SkeinError)) failures.push(`${nodes[index]}: ${error}`);
          else if (NODE_IS_UNAVAILABLE.includes(error.problem.code)) unavailable = error;
          else throw error;
        }
      }
      if (!unavailable) throw this.#unreachable(failures);
      if (Date.now() > deadline) throw unavailable;
      await setTimeout(RETRY_MILLIS);
    }
  }

  async #callNode<T>(node: string, headers: Record<string, string>, { path, body, slow, read }: Call<T>): Promise<T> {
    const timeout = body === undefined && !slow ? READ_MILLIS : SLOW_MILLIS;
    const answer = await request(node + path, {
      method: body === undefined ? 'GET' : 'POST',
      headers,
      body,
      dispatcher: this.#agent,
      headersTimeout: timeout,
      bodyTimeout: timeout,
    });
    if (Number(answer.headers['skein-age-millis']) > STALE_MILLIS) {
      await answer.body.dump();
      throw new Error('it has lost contact with the majority of the fleet');
    }
    if (answer.statusCode === 200) return read ? read(answer.body) : (json(answer.body) as Promise<T>);
    const problem = await json(answer.body).catch(() => undefined);
    throw isProblemDocument(problem)
      ? new SkeinError(problem)
      : new Error(`it answered with status ${answer.statusCode}`);
  }

  #unreachable(failures: string[]): SkeinError {
    this.#logger.warn(`No node of Skein answers. ${failures.join('; ')}`);
    return new SkeinError({
      status: 503,
      code: UNREACHABLE,
      title: 'the fleet',
      detail: 'no node answers, or the nodes have no quorum',
      next: "try again in a moment; the log of the portal's backend has the cause",
    });
  }
}
