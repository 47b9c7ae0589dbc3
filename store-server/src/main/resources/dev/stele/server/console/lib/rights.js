// SPDX-License-Identifier: Apache-2.0
// What the caller can use. Pages ask for no more than that, but only the node enforces it.
import { call } from "./api.js";
import { isEtcd } from "./keys.js";

/** @type {Rights} everything, unless the node says otherwise */
export const rights = {
  rules: [],
  prefixes: [""],
  keys: [],
  more: false,
  cluster: true,
  watchers: true,
  permissions: true,
};

let loadedAt = -1;
let loading = false;

/** @param {number} revision the node's; rights change only with it */
export async function refreshRights(revision) {
  if (loading || revision === loadedAt) return;
  loading = true;
  try {
    Object.assign(rights, (await call("cluster/hello", { rights: true }, 10_000)).rights);
    loadedAt = revision;
  } catch {
    // The next hello retries. Until then, each panel reports its own failure.
  }
  loading = false;
}

/** @param {string} prefix */
export const readsAll = (prefix) => rights.prefixes.some((own) => prefix.startsWith(own));

/** @param {string} prefix */
export const readsSome = (prefix) => rights.more || readsAll(prefix) || !!partsOf(prefix)?.prefixes.length;

/**
 * The readable parts of a prefix that the caller cannot read as a whole.
 * @param {string} prefix @returns {{prefixes: string[], keys: string[]} | undefined} undefined to ask for all of it
 */
export function partsOf(prefix) {
  if (readsAll(prefix)) return undefined;
  const [prefixes, keys] = [rights.prefixes, rights.keys].map((all) => all.filter((own) => own.startsWith(prefix)));
  // Not every range is a prefix.
  const incomplete =
    rights.more || (isEtcd(prefix) && rights.rules.some((rule) => rule.startsWith("read etcd-range:")));
  return incomplete && prefix && !prefixes.length && !keys.length ? undefined : { prefixes, keys };
}

/** The tenants that the caller's rules name. */
export const ownTenants = () => rights.rules.flatMap((rule) => /^\w+ tenant:(.*)/.exec(rule)?.[1] ?? []);

/** @param {string} folder @returns {string} the start of a new key that the caller may write, near that folder */
export function writablePrefix(folder) {
  const targets = rights.rules.flatMap((rule) => /^write (.*)/.exec(rule)?.[1] ?? []);
  const prefixes = targets.map((target) => target.replace(/^tenant:(.*)/, "config/$1/"));
  return (!readsAll(folder) && prefixes.find((own) => own.startsWith(folder) && /.\/$/.test(own))) || folder;
}
