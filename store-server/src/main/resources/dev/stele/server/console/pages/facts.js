// SPDX-License-Identifier: Apache-2.0
import { call } from "../lib/api.js";
import { count, number } from "../lib/format.js";
import { folderOf, shown, stored } from "../lib/keys.js";
import { useStore } from "../lib/query.js";
import { link, linkHere, update } from "../lib/route.js";
import { html } from "../lib/view.js";
import { useEdit } from "../ui/edit.js";
import { icon } from "../ui/icons.js";
import { empty, footnote, loaded, path, Search } from "../ui/parts.js";
import { FactDetail } from "./fact.js";

const PAGE_KEYS = 200;

/** @param {string} key @param {string} folder */
const relative = (key, folder) =>
  (shown(key).startsWith(shown(folder)) && shown(key).slice(shown(folder).length)) || shown(key);

/** @param {string} prefix */
function breadcrumbs(prefix) {
  const folders = [...prefix.matchAll(/\//g)].map(({ index }) => prefix.slice(0, index + 1));
  const links = folders.map(
    (folder, i) => html`
        ${icon("right")}
        <a href=${link("facts", { prefix: folder })}>${path(relative(folder, folders[i - 1] ?? ""))}</a>`,
  );
  return html`
    <nav class="crumbs" aria-label="Folders">
      <a href=${link("facts")}>All kinds</a>
      ${links}
    </nav>`;
}

/** @param {Responses["facts/list"] & {prefix: string}} list @param {Route["params"]} params */
function entries({ prefix, prefixes, facts, more, nextPageToken, revision }, { key: selected, page }) {
  const size = prefixes.length + facts.length;
  if (!size && !more) {
    return empty("No facts", prefix ? "No key starts with this prefix." : "Choose New fact to write one.");
  }
  /** @param {string} key */
  const name = (key) => path(relative(key, folderOf(prefix)));
  const folders = prefixes.map(
    (folder) => html`
    <a key=${folder} href=${link("facts", { prefix: folder })}>${icon("folder")}${name(folder)}</a>`,
  );
  const keys = facts.map(
    ({ key, modRevision }) => html`
    <a key=${key} href=${link("facts", { prefix, page, key })} aria-current=${key === selected}>
      ${icon("facts")}${name(key)}<small title="Revision">${number(modRevision)}</small>
    </a>`,
  );
  return html`
    <div class="entries" key="${prefix} ${page}">${folders}${keys}</div>
    <div class="row spread">
      <small>${count(size, "entry", "entries")}${page && ` at revision ${number(revision)}`}</small>
      ${page && html`<a href=${linkHere({ page: "" })}>First page</a>`}
      ${more && html`<a href=${linkHere({ prefix, page: nextPageToken })}>Next page</a>`}
    </div>`;
}

/** @param {Route} route */
export function FactsPage({ params, at }) {
  const { key = "", prefix = folderOf(key), page } = params;
  const request = { prefix, delimiter: "/", keysOnly: true, limit: PAGE_KEYS, pageToken: page };
  const list = useStore(async (read) => ({ ...(await call("facts/list", { ...request, read })), prefix }), at, [
    prefix,
    page,
  ]);
  const [dialog, button] = useEdit();
  /** @param {string} typed */
  const search = (typed) => update({ prefix: stored(typed), page: "", key: "", revision: "", base: "" });
  const placeholder = html`
    <div class="card wide-only">${empty("Select a fact", "See its body, and compare its revisions.")}</div>`;
  const hint =
    list.error?.reason === "FORBIDDEN" && footnote("Enter a prefix that your roles cover, such as desired/prod/.");
  return html`
    <div class="browser">
      <section class="card">
        <${Search} label="Key prefix" value=${shown(prefix)} onChange=${search} />
        <div class="row spread">
          ${breadcrumbs(prefix)}${!at && button({ verb: "Create", key: folderOf(prefix) }, "New fact")}
        </div>
        ${loaded(list, (data) => entries(data, params))}
        ${hint}
      </section>
      ${key ? html`<${FactDetail} key=${key} factKey=${key} params=${params} at=${at} />` : placeholder}
      ${dialog}
    </div>`;
}
