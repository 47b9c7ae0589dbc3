// SPDX-License-Identifier: Apache-2.0
// The calls behind an edit.
import { asFailure, call, storedBytes } from "./api.js";
import { blankBody, isConverted, keepLineEndings, rawBody, readable } from "./body.js";
import { isEtcd, kindOf } from "./keys.js";
import { merge } from "./merge.js";

/** Long enough to outlast an election. */
const WRITE_MILLIS = 20_000;

/**
 * @typedef {object} Edit
 * @property {string} verb "Create" starts at the key, "Edit" in the editor, and any other at the confirmation
 * @property {string} key
 * @property {Fact} [base] the fact that the user saw; absent if it did not exist
 * @property {string} [body] the new body; absent for a delete
 * @property {Fact} [from] the version that is restored
 * @property {boolean} [json] whether the kind is known to take only JSON
 * @property {(now: Fact) => {body: string} | {refusal: string}} [decide] for an action whose body depends on the fact
 */

/** @param {unknown} thrown */
export function unlessForbidden(thrown) {
  if (asFailure(thrown).reason !== "FORBIDDEN") throw thrown;
  return undefined;
}

/** @param {LeaseRef} lease a fact keeps the token with which it was written, but a hand-over issues a new one */
async function withCurrentToken({ name, token }) {
  const now = await call("facts/get", { key: `lease/${name}` }, WRITE_MILLIS).catch(unlessForbidden);
  return { name, token: now?.fact?.modRevision ?? token };
}

/** @param {string} key @param {number} at the oldest retained version can precede the compaction revision */
async function bytesAt(key, at) {
  try {
    return await storedBytes(key, at);
  } catch (thrown) {
    const { floor } = asFailure(thrown);
    const oldest = floor ? await call("facts/get", { key, read: { at: floor } }) : undefined;
    if (oldest?.fact?.modRevision !== at) throw thrown;
    return storedBytes(key, floor);
  }
}

/** @param {Edit} edit @param {Header} [header] of the time when the edit began, so that a restore fails the write */
export async function write({ key, base, body }, header) {
  const request = {
    header: { clusterId: header?.clusterId, epoch: header?.epoch },
    key,
    ...(base ? { ifRevision: base.modRevision } : { ifAbsent: true }),
  };
  if (body === undefined) return call("facts/delete", request, WRITE_MILLIS);
  // A put of a bound fact must name the lease.
  const lease =
    base?.lease &&
    (await withCurrentToken(base.lease).catch((thrown) => {
      throw Object.assign(asFailure(thrown), { mayHaveHappened: false });
    }));
  return call("facts/put", { ...request, body, lease }, WRITE_MILLIS);
}

/** @param {string} key empty for any key @returns {Promise<string | undefined>} why the user may not write it */
export const writeDenial = async (key) => (await call("cluster/hello", { writeKey: key })).writeDenial;

/** @param {Fact} fact @returns {Promise<Fact>} with its stored bytes, because responses drop the line breaks of JSON */
async function asStored(fact) {
  if (isConverted(fact.key) || readable(fact).format !== "JSON") return fact;
  return { ...fact, body: rawBody(await bytesAt(fact.key, fact.modRevision)) };
}

/** @param {string} key */
async function takesOnlyJson(key) {
  if (isEtcd(key) || isConverted(key)) return false;
  const policy = await call("facts/get", { key: `kind/${kindOf(key)}`, read: { local: {} } }).catch(unlessForbidden);
  return JSON.parse(policy?.fact?.body ?? "{}").bodyType === "JSON";
}

/** @param {Edit} edit */
export const isTyped = ({ verb }) => verb === "Create" || verb === "Edit";

/**
 * Loads the exact bytes that an edit starts from and writes.
 * @param {Edit} edit @returns {Promise<Edit>}
 */
export async function prepare(edit) {
  const base = edit.base && (await asStored(edit.base));
  if (!isTyped(edit)) return { ...edit, base, body: edit.from ? (await asStored(edit.from)).body : edit.body };
  const json = await takesOnlyJson(edit.key);
  return { ...edit, base, json, body: base?.body ?? blankBody(edit.key, json) };
}

/** @param {Edit} edit @returns what the editor starts from */
export const original = ({ key, base, json }) => readable({ key, body: base?.body ?? blankBody(key, json) });

/**
 * The edit that writes the editor's text. All else, such as a content type, comes from the edit's base.
 * @param {Edit} edit @param {string} draft @returns {Promise<Edit>}
 */
export async function withText(edit, draft) {
  const { text, encode } = original(edit);
  if (!encode) throw new Error("The body is binary.");
  if (edit.json) JSON.parse(draft);
  return { ...edit, body: await encode(keepLineEndings(text, draft)) };
}

/**
 * Decides an action again after its fact has changed. Nothing of the earlier copy is carried over, except what the
 * user typed.
 * @param {Edit} edit @param {string} draft @param {Fact | undefined} now
 * @returns {Promise<{refusal: string} | {edit: Edit, draft: string, overlaps?: boolean}>}
 */
export async function decideAgain(edit, draft, now) {
  if (edit.verb === "Create") return now ? { refusal: "This key already exists" } : { edit, draft };
  if (!now) return edit.from ? { edit: { ...edit, base: now }, draft } : { refusal: "The fact no longer exists" };
  const next = { ...edit, base: await asStored(now) };
  if (edit.verb === "Edit") {
    const [before, after] = [original(edit), original(next)];
    if (!after.encode || (before.format === "JSON") !== (after.format === "JSON")) {
      return { refusal: "The body now has another format" };
    }
    const { text, overlaps } = merge(before.text, keepLineEndings(before.text, draft), after.text);
    return { edit: next, draft: text, overlaps };
  }
  const decision = edit.decide?.(now) ?? {};
  return "refusal" in decision ? { refusal: String(decision.refusal) } : { edit: { ...next, ...decision }, draft };
}
