// SPDX-License-Identifier: Apache-2.0
// The tab's only stream. A page that draws history opens it, and a hidden tab closes it.
import { ApiError, asFailure, watch } from "./api.js";
import { connection, delay, noteFloor, noteHeartbeat, whenVisible } from "./connection.js";
import { retryMillis } from "./query.js";
import { partsOf } from "./rights.js";
import { useEffect, useState } from "./view.js";

const MAX_EVENTS = 5000;
const MAX_BODY_CHARS = 4096;
const PAINT_MILLIS = 250;

/** @typedef {{events: WatchEvent[], from: number}} EventLog the changes since revision `from`, oldest first */

/** @param {EventLog} log @param {WatchEvent[]} events @returns {EventLog} */
function append(log, events) {
  for (const fact of events.flatMap((event) => [event.fact, event.previous])) {
    if (fact?.body && fact.body.length > MAX_BODY_CHARS) fact.body = "";
  }
  const all = log.events.concat(events);
  const kept = all.slice(-MAX_EVENTS);
  return { events: kept, from: kept.length < all.length ? kept[0].fact.modRevision : log.from };
}

/**
 * @param {{prefixes: string[], span: number, at: number}} range
 * @param {() => AbortSignal | undefined} nextSignal undefined once the page is closed
 * @param {(state: Query<EventLog>) => void} publish
 */
async function follow({ prefixes, span, at }, nextSignal, publish) {
  /** @type {EventLog} */
  let log = { events: [], from: 0 };
  let next = 0;
  for (let signal; (signal = nextSignal()); await whenVisible()) {
    const { floor } = connection;
    if (at && at < floor) {
      return publish({ error: new ApiError({ reason: "COMPACTED", message: `History starts at ${floor}.`, floor }) });
    }
    const oldest = Math.max(floor, (at || connection.revision) - span) + 1;
    if (next < oldest) log = { events: [], from: (next = oldest) };
    // A revision that arrived in part is sent again.
    log = { ...log, events: log.events.filter((event) => event.fact.modRevision < next) };
    if (!at && !connection.stream?.failed)
      connection.stream = { liveFrom: Infinity, heardAt: Date.now(), failed: false };
    try {
      for await (const { events, progress } of watch(prefixes, next, signal)) {
        noteHeartbeat();
        const last = events?.events.at(-1)?.fact.modRevision ?? progress?.revision;
        if (last === undefined) continue;
        next = events?.fragment ? last : last + 1;
        if (events)
          log = append(
            log,
            events.events.filter((event) => !at || event.fact.modRevision <= at),
          );
        publish({ data: log, loadedAt: Date.now(), error: undefined });
        if (at && next > at) return;
      }
    } catch (thrown) {
      const error = asFailure(thrown);
      noteFloor(error.floor);
      if (signal.aborted || error.floor >= next) continue;
      if (connection.stream) Object.assign(connection.stream, { liveFrom: Infinity, failed: true });
      publish({ error });
      await delay(retryMillis(error));
    }
  }
}

/**
 * The readable changes under `prefix` in the `span` revisions through `at`, and all later ones if `at` is 0.
 * @param {string} prefix @param {number} span @param {number} at
 */
export function useEvents(prefix, span, at) {
  const parts = partsOf(prefix)?.prefixes;
  const prefixes = parts?.length ? parts : [prefix];
  const [state, setState] = useState(/** @type {Query<EventLog>} */ ({}));
  useEffect(() => {
    let active = true;
    let stream = new AbortController();
    /** @type {Query<EventLog> | undefined} */
    let latest;
    const hide = () => document.hidden && stream.abort();
    const painter = setInterval(() => latest && setState(latest), PAINT_MILLIS);
    document.addEventListener("visibilitychange", hide);
    setState((old) => ({ ...old, busy: true }));
    void follow(
      { prefixes, span, at },
      () => (active ? (stream = new AbortController()).signal : undefined),
      (news) => (latest = { ...latest, ...news }),
    );
    return () => {
      active = false;
      stream.abort();
      connection.stream = undefined;
      clearInterval(painter);
      document.removeEventListener("visibilitychange", hide);
    };
  }, [String(prefixes), span, at]);
  return state;
}
