import { discoveryApiRef, fetchApiRef, useApi } from '@backstage/core-plugin-api';
import { isProblemDocument, type ProblemDocument, SkeinError, UNREACHABLE } from '@skein/backstage-plugin-common';
import { useCallback, useEffect, useState } from 'react';

const POLL_MILLIS = 3000;
/** A browser reads a downloaded file some time after the click. */
const SAVE_MILLIS = 60_000;
/** Tells live reads that the person has just changed something. */
const writes = new EventTarget();

/** Gets a path of the backend plugin, or posts a body to it. */
export type Call = <T>(path: string, body?: string) => Promise<T>;

function useRequest(): (path: string, body?: string) => Promise<Response> {
  const discovery = useApi(discoveryApiRef);
  const fetchApi = useApi(fetchApiRef);
  return useCallback(
    async (path, body) => {
      const post = body === undefined ? {} : { method: 'POST', headers: { 'content-type': 'application/json' }, body };
      // With its cache, a browser holds a request back while an earlier one for the same address is open.
      const options: RequestInit = { ...post, cache: 'no-store' };
      const response = await fetchApi.fetch((await discovery.getBaseUrl('skein')) + path, options);
      if (response.ok) return response;
      const problem: unknown = await response.json().catch(() => undefined);
      throw isProblemDocument(problem) ? new SkeinError(problem) : new Error(`status ${response.status}`);
    },
    [discovery, fetchApi],
  );
}

function useCall(): Call {
  const request = useRequest();
  return useCallback(async (path, body) => (await request(path, body)).json(), [request]);
}

function problemOf(error: unknown): ProblemDocument {
  if (error instanceof SkeinError) return error.problem;
  return {
    status: 503,
    code: UNREACHABLE,
    title: "the portal's backend",
    detail: String(error),
    next: "check your connection, and that the portal has Skein's backend plugin",
  };
}

export type Loaded<T> = { value?: T; problem?: ProblemDocument };

type ReadOptions = {
  /** Reads again every few seconds. */
  live?: boolean;
  /** Shows the last path's value until this one's has come. */
  keep?: boolean;
  body?: object;
};

/** Reads a path. During an outage the last value stays, beside the problem. */
export function useRead<T>(path: string | undefined, { live, keep, body }: ReadOptions = {}): Loaded<T> {
  const call = useCall();
  const text = body && JSON.stringify(body);
  const [loaded, setLoaded] = useState<Loaded<T> & { path?: string }>({});
  useEffect(() => {
    if (!path) return undefined;
    let timer: number | undefined;
    let newest = 0;
    const read = async (): Promise<void> => {
      const mine = ++newest;
      window.clearTimeout(timer);
      const result: Loaded<T> = await call<T>(path, text).then(
        value => ({ value }),
        error => ({ problem: problemOf(error) }),
      );
      if (mine !== newest) return;
      const outage = (result.problem?.status ?? 0) >= 500;
      setLoaded(last => ({ path, value: outage && last.path === path ? last.value : undefined, ...result }));
      // A hidden tab gets no animation frames, so it stops asking.
      if (live || outage)
        timer = window.setTimeout(() => requestAnimationFrame(() => mine === newest && read()), POLL_MILLIS);
    };
    void read();
    if (live) writes.addEventListener('write', read);
    return () => {
      newest++;
      window.clearTimeout(timer);
      writes.removeEventListener('write', read);
    };
  }, [call, path, text, live]);
  return loaded.path === path ? loaded : { value: keep ? loaded.value : undefined };
}

export type Write<T> = Loaded<T> & { pending?: boolean; send(path: string, body: object): Promise<T | undefined> };

export function useWrite<T>(): Write<T> {
  const call = useCall();
  const [state, setState] = useState<Omit<Write<T>, 'send'>>({});
  return {
    ...state,
    async send(path, body) {
      setState({ pending: true });
      try {
        const value = await call<T>(path, JSON.stringify(body));
        setState({ value });
        writes.dispatchEvent(new Event('write'));
        return value;
      } catch (error) {
        setState({ problem: problemOf(error) });
        return undefined;
      }
    },
  };
}

export type Download = { pending?: string; problem?: ProblemDocument; save(path: string, name: string): Promise<void> };

/** Saves a path as a file, once all of it has arrived. A plain link would lack the person's credentials. */
export function useDownload(): Download {
  const request = useRequest();
  const [state, setState] = useState<Omit<Download, 'save'>>({});
  return {
    ...state,
    async save(path, name) {
      setState({ pending: path });
      try {
        const href = URL.createObjectURL(await (await request(path)).blob());
        Object.assign(document.createElement('a'), { href, download: name }).click();
        window.setTimeout(() => URL.revokeObjectURL(href), SAVE_MILLIS);
        setState({});
      } catch (error) {
        setState({ problem: problemOf(error) });
      }
    },
  };
}
