// SPDX-License-Identifier: Apache-2.0
// Keeps the open editor in the tab's storage, because signing in again reloads the page.
import { call } from "./api.js";
import { connection, needsSignIn } from "./connection.js";
import { useLayoutEffect, useState } from "./view.js";
import { unlessForbidden, writeDenial } from "./write.js";

const DRAFT = "stele.draft";

/**
 * @typedef {object} Draft
 * @property {import("./write.js").Edit} edit
 * @property {string} text
 * @property {boolean} uncertain whether an attempt to write it may have been applied
 */

/** @returns {(Draft & {hello: Hello}) | null} */
export const loadDraft = () => JSON.parse(sessionStorage.getItem(DRAFT) ?? "null");

/** @param {Draft | undefined} draft @returns {boolean} whether it fits the storage */
export function useDraft(draft) {
  const [fits, setFits] = useState(true);
  useLayoutEffect(() => {
    if (!draft) return undefined;
    try {
      sessionStorage.setItem(DRAFT, JSON.stringify({ ...draft, hello: connection.hello }));
      setFits(true);
    } catch {
      setFits(false);
    }
    return () => void (needsSignIn() || sessionStorage.removeItem(DRAFT));
  }, [draft?.edit, draft?.text, draft?.uncertain]);
  return fits;
}

/** The tab's draft, unless it is that of another caller and this one has no access to its key. */
export async function resumableDraft() {
  const [draft, { hello }] = [loadDraft(), connection];
  if (!draft || !hello) return undefined;
  const { key } = draft.edit;
  const now = await call("facts/get", { key, read: { local: {} } }).catch(unlessForbidden);
  if (draft.hello.caller !== hello.caller && (!now || (await writeDenial(key)))) return undefined;
  // After a restore, the draft's revision belongs to another history.
  const { epoch, clusterId } = draft.hello.header;
  if (epoch !== hello.header.epoch || clusterId !== hello.header.clusterId) draft.edit.base = now?.fact;
  return draft;
}
