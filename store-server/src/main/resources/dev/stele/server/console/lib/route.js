// SPDX-License-Identifier: Apache-2.0
// The URL's fragment holds the page, selection, filters and revision, so that every view has a link.
import { stored } from "./keys.js";
import { rights } from "./rights.js";

/** @typedef {Record<string, string | number | undefined>} Params */

/** @param {string | undefined} text @returns {number} 0 unless it is a revision */
export const revisionOf = (text) => (/^\d{1,15}$/.test(text ?? "") ? Number(text) : 0);

/** @returns {Route} */
export function currentRoute() {
  const [, page, query] = /^#?\/?([^?]*)\??(.*)$/s.exec(location.hash) ?? [];
  const params = Object.fromEntries(new URLSearchParams(query));
  if (params.key) params.key = stored(params.key);
  return { page: page || (rights.cluster ? "cluster" : "facts"), params, at: revisionOf(params.at) };
}

/**
 * A link that keeps the selected revision, unless `params` sets `at`.
 * @param {string} page @param {Params} params
 */
export function link(page, params = {}) {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries({ at: currentRoute().at, ...params })) {
    if (value) query.set(name, String(value));
  }
  return `#/${page}${query.size ? "?" : ""}${String(query).replaceAll("%2F", "/")}`;
}

/** @param {Params} changes */
export function linkHere(changes) {
  const { page, params } = currentRoute();
  return link(page, { ...params, ...changes });
}

/**
 * Changes parameters without adding to the browser's history.
 * @param {Params} changes
 */
export const update = (changes) => location.replace(linkHere(changes));
