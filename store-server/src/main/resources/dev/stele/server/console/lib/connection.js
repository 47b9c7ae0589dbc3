// SPDX-License-Identifier: Apache-2.0
// What all pages share: the node's revision, and how current it is.
import { asFailure, call } from "./api.js";
import { refreshRights } from "./rights.js";

const HELLO_MILLIS = 1000;
const STALE_MILLIS = 3000;

export const connection = {
  /** @type {Hello | undefined} */
  hello: undefined,
  /** @type {Failure | undefined} */
  error: undefined,
  heardAt: 0,
  revision: 0,
  /** The compaction revision, as far as this tab knows. */
  floor: 0,
  /** The revision of this tab's last write, which its reads must include. */
  written: 0,
  /** @type {{liveFrom: number, heardAt: number, failed: boolean} | undefined} the page's watch, if it has one */
  stream: undefined,
};

/** @param {number} millis @returns {Promise<void>} */
export const delay = (millis) => new Promise((done) => setTimeout(done, millis));

/** Hidden tabs make no requests, because all tabs share six connections to a host. */
export async function whenVisible() {
  while (document.hidden) await delay(200);
}

/** @param {() => void} changed */
export async function stayConnected(changed) {
  for (;;) {
    await whenVisible();
    try {
      const hello = await call("cluster/hello", {}, 2000);
      const [before, now] = [connection.hello?.header, hello.header];
      // After a restore, the revisions in memory belong to another history.
      if (before && (before.epoch !== now.epoch || before.clusterId !== now.clusterId)) location.reload();
      const refreshed = refreshRights(now.revision);
      // The first page depends on the rights. Later, they must not delay the status.
      if (!before) await refreshed;
      Object.assign(connection, { hello, error: undefined, heardAt: Date.now(), revision: now.revision });
    } catch (thrown) {
      connection.error = asFailure(thrown);
    }
    changed();
    await delay(needsSignIn() ? 10 * HELLO_MILLIS : HELLO_MILLIS);
  }
}

export const needsSignIn = () => ["UNAUTHENTICATED", "FORBIDDEN"].includes(connection.error?.reason ?? "");

/** An upper bound on the age of the node's data. */
export const ageMillis = () => Date.now() - connection.heardAt + (connection.hello?.header.leaderContactAgeMillis ?? 0);

export function hasQuorum() {
  const header = connection.hello?.header;
  return !!header?.leader && header.leaderContactAgeMillis < STALE_MILLIS;
}

/** Whether the node's responses still arrive. A request that hangs fails only later. */
export const isHeard = () => Date.now() - connection.heardAt < STALE_MILLIS;

/** Records a line of the watch. After a gap, as through a proxy that buffers, it must stay regular for as long. */
export function noteHeartbeat() {
  const [now, { stream }] = [Date.now(), connection];
  if (!stream) return;
  const gap = now - stream.heardAt;
  if (gap > STALE_MILLIS && !stream.failed) stream.liveFrom = now + gap;
  else if (stream.liveFrom === Infinity) stream.liveFrom = now;
  Object.assign(stream, { heardAt: now, failed: false });
}

/** @returns {"live" | "opening" | "late" | "failed"} the state of the page's watch; live if it has none */
export function streamState() {
  const [now, { stream }] = [Date.now(), connection];
  if (!stream) return "live";
  if (stream.failed) return "failed";
  if (now - stream.heardAt > STALE_MILLIS) return "late";
  return stream.liveFrom === Infinity ? "opening" : now < stream.liveFrom ? "late" : "live";
}

/** @param {number} floor */
export function noteFloor(floor) {
  connection.floor = Math.max(connection.floor, floor);
}

/**
 * None of these read modes needs a quorum.
 * @param {number} at
 */
export const readMode = (at) => (at ? { at } : connection.written ? { atLeast: connection.written } : { local: {} });
