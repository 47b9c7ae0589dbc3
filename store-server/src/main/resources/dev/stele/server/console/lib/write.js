// SPDX-License-Identifier: Apache-2.0
// The calls behind an edit.
import { asFailure, call, storedBytes } from "./api.js";
import { rawBody, readable } from "./body.js";
import { connection } from "./connection.js";
import { kindOf } from "./keys.js";

/** Long enough to outlast an election. */
const WRITE_MILLIS = 20_000;

/**
 * @typedef {object} Edit
 * @property {string} verb "Create" starts at the key, "Edit" in the editor, and any other at the confirmation
 * @property {string} key
 * @property {Fact} [base] the fact that the user saw; absent if it did not exist
 * @property {string} [body] the new body; absent for a delete
 * @property {number} [from] the revision that is restored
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

/** @param {Edit} edit @param {string} body */
async function putFields({ key, base, from }, body) {
  try {
    const bytes = from && readable({ key, body }).format === "JSON" && (await bytesAt(key, from));
    // A put without the lease would unbind the fact.
    return { body: bytes ? rawBody(bytes) : body, lease: base?.lease && (await withCurrentToken(base.lease)) };
  } catch (thrown) {
    throw Object.assign(asFailure(thrown), { mayHaveHappened: false });
  }
}

/** @param {Edit} edit */
export async function write(edit) {
  const { key, base, body } = edit;
  const { clusterId, epoch } = connection.hello?.header ?? {};
  const request = {
    header: { clusterId, epoch },
    key,
    ...(base ? { ifRevision: base.modRevision } : { ifAbsent: true }),
  };
  if (body !== undefined) return call("facts/put", { ...request, ...(await putFields(edit, body)) }, WRITE_MILLIS);
  return call("facts/delete", request, WRITE_MILLIS);
}

/** @param {string} key empty for any key @returns {Promise<string | undefined>} why the user may not write it */
export const writeDenial = async (key) => (await call("cluster/hello", { writeKey: key })).writeDenial;

/**
 * Makes an edit start from the stored text, if the body only looks like JSON or has its own formatting.
 * @param {Edit} edit @returns {Promise<Edit>}
 */
export async function asStored(edit) {
  const { verb, key, base } = edit;
  const bytes = verb === "Edit" && base && readable(base).format === "JSON" && (await bytesAt(key, base.modRevision));
  if (!bytes) return edit;
  const { fact: policy } = await call("facts/get", { key: `kind/${kindOf(key)}`, read: { local: {} } });
  const isText = bytes.includes(0x0a) || JSON.parse(policy?.body ?? "{}").bodyType === "BYTES";
  const body = rawBody(bytes);
  return isText ? { ...edit, body, base: { ...base, body } } : edit;
}
