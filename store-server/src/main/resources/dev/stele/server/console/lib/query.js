// SPDX-License-Identifier: Apache-2.0
// Hooks that keep a panel's data current. Each fails on its own, and keeps its last result.
import { asFailure, call } from "./api.js";
import { connection, delay, noteFloor, readMode, whenVisible } from "./connection.js";
import { partsOf, rights } from "./rights.js";
import { useEffect, useState } from "./view.js";

/** Nodes log forbidden calls, so these are rarely retried. */
const FORBIDDEN_MILLIS = 30_000;

/** @param {Failure} error */
export const retryMillis = (error) => (error.reason === "FORBIDDEN" ? FORBIDDEN_MILLIS : 2000);

/**
 * Calls `load` repeatedly, one call at a time, and less often if it is slow.
 * @template T
 * @param {() => Promise<T>} load
 * @param {unknown[]} inputs a change restarts the query
 * @param {() => unknown} version `load` is skipped while this is unchanged
 * @returns {Query<T>}
 */
export function usePoll(load, inputs, everyMillis = 2000, version = Date.now) {
  const id = JSON.stringify(inputs);
  const [state, setState] = useState(/** @type {Query<T> & {id?: string}} */ ({}));
  useEffect(() => {
    let active = true;
    async function poll() {
      for (let loaded; active; await whenVisible()) {
        const [started, wanted] = [Date.now(), version()];
        try {
          if (wanted !== loaded) {
            const data = await load();
            if (active) setState({ id, data, loadedAt: started });
            loaded = wanted;
          }
          await delay(Math.max(everyMillis, Math.min(5000, 3 * (Date.now() - started))));
        } catch (thrown) {
          const error = asFailure(thrown);
          noteFloor(error.floor);
          if (active)
            setState((old) => (old.id === id && error.reason !== "FORBIDDEN" ? { ...old, error } : { id, error }));
          await delay(retryMillis(error));
        }
      }
    }
    void poll();
    return () => void (active = false);
  }, [id]);
  return { ...state, busy: state.id !== id };
}

/**
 * Reads the store at revision `at`, or again after each change if `at` is 0.
 * @template T
 * @param {(read: object) => Promise<T>} load @param {number} at @param {unknown[]} inputs
 */
export function useStore(load, at, inputs = []) {
  return usePoll(
    () => load(readMode(at)),
    [at, ...inputs],
    200,
    () => `${at || Math.max(connection.revision, connection.written)} ${rights.prefixes} ${rights.keys}`,
  );
}

/**
 * The facts under a prefix that the caller can read. A page is requested only once the previous one is consumed.
 * @param {string} under @param {{read: object, limit: number, keysOnly?: boolean}} options
 * @returns {AsyncGenerator<Fact, void>}
 */
export async function* scan(under, options) {
  const { prefixes, keys } = partsOf(under) ?? { prefixes: [under], keys: [] };
  for (const key of keys) {
    const { fact } = await call("facts/get", { key, read: options.read });
    if (fact) yield fact;
  }
  for (const prefix of prefixes) {
    /** @type {string | undefined} */
    let pageToken;
    do {
      const page = await call("facts/list", { ...options, prefix, pageToken });
      yield* page.facts;
      pageToken = page.more ? page.nextPageToken : undefined;
    } while (pageToken);
  }
}

/** @param {string} prefix @param {object} read @param {number} max */
export async function listUpTo(prefix, read, max) {
  /** @type {Fact[]} */
  const facts = [];
  for await (const fact of scan(prefix, { read, limit: Math.min(1000, max + 1) })) {
    if (facts.length === max) return { facts, more: true };
    facts.push(fact);
  }
  return { facts, more: false };
}
