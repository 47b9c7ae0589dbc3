// SPDX-License-Identifier: Apache-2.0
// One change's path: its author, its diff, the nodes that have it, and the watchers that applied or refused it.
import { call } from "../lib/api.js";
import { count, dateTime, number } from "../lib/format.js";
import { usePoll, useStore } from "../lib/query.js";
import { rights } from "../lib/rights.js";
import { link, revisionOf } from "../lib/route.js";
import { html } from "../lib/view.js";
import { Body, Diff } from "../ui/code.js";
import { icon } from "../ui/icons.js";
import { badge, card, changeLink, empty, footnote, keyLink, loaded, text } from "../ui/parts.js";
import { loadReports, stateOf, watcherStack } from "../ui/watchers.js";

/** @param {string} tone @param {string} symbol @param {View} title @param {View} content */
const stage = (tone, symbol, title, content) => html`
  <li><span class="stop ${tone}">${icon(symbol)}</span><div class="loaded"><h3>${title}</h3>${content}</div></li>`;

/** @param {{revision: number}} props */
function Nodes({ revision }) {
  const status = usePoll(() => call("cluster/status"), []);
  const nodes = status.data?.nodes ?? [];
  const have = nodes.filter((node) => node.revision >= revision);
  const chips = nodes.map((node) =>
    have.includes(node)
      ? badge("good", node.id)
      : badge("warn", `${node.id}: ${node.version ? "behind" : "unreachable"}`),
  );
  const title = status.data ? `Replicated to ${have.length} of ${count(nodes.length, "node")}` : "Committed";
  return stage(
    have.length < nodes.length ? "warn" : "good",
    "cluster",
    title,
    loaded(status, () => html`<div class="chips">${chips}</div>`),
  );
}

/** @param {{factKey: string, revision: number}} props */
function Watchers({ factKey: key, revision }) {
  const reports = usePoll(() => loadReports({ key }), [key], 1000);
  const latest =
    useStore((read) => call("facts/history", { key, read, limit: 1 }), 0, [key]).data?.changes[0]?.revision ?? 0;
  const states = reports.data?.watchers.map((watcher) => stateOf(watcher, revision)) ?? [];
  const applied = states.filter((state) => state === "Applied").length;
  const tone = states.includes("Refused") ? "bad" : applied < states.length ? "warn" : applied ? "good" : "idle";
  const superseded =
    latest > revision &&
    footnote([
      changeLink(key, latest, `Revision ${number(latest)}`),
      " has replaced this change. A watcher that applied a later revision may have skipped or refused this one.",
    ]);
  const title = states.length ? `Applied by ${number(applied)} of ${count(states.length, "watcher")}` : "Watchers";
  return stage(tone, "members", title, [loaded(reports, (data) => watcherStack(data, revision)), superseded]);
}

/** @param {string} key @param {Change} change @param {Change | undefined} previous */
function content(key, { fact }, previous) {
  const title = !fact
    ? "Deleted the fact"
    : fact.version === 1
      ? "Created the fact"
      : `Changed the fact to version ${number(fact.version)}`;
  const detail =
    previous || fact?.version === 1
      ? html`<${Diff} factKey=${key} before=${previous?.fact?.body} after=${fact?.body} />`
      : [fact && html`<${Body} fact=${fact} />`, footnote("The previous version has been compacted.")];
  return stage("info", "facts", title, detail);
}

/** @param {{factKey: string, revision: number}} props */
function Path({ factKey: key, revision }) {
  const history = useStore((read) => call("facts/history", { key, read, limit: 2 }), revision);
  const earlier = history.data?.changes.find((change) => change.revision < revision);
  const tools = html`
    ${earlier && changeLink(key, earlier.revision, "Previous change")}
    <a class="button" href=${link("facts", { key, at: revision })}>Show the store at this revision</a>`;
  const stages = loaded(history, ({ changes: [change, previous] }) => {
    if (change?.revision !== revision) return empty(`Revision ${number(revision)} did not change this key`);
    const committed = footnote(`Revision ${number(revision)}, time ${dateTime(change.timeMillis)}`);
    return html`
      <ol class="path">
        ${stage("info", "access", ["Written by ", text(change.by || "an unknown author")], committed)}
        ${content(key, change, previous)}
        ${rights.cluster && html`<${Nodes} revision=${revision} />`}
        ${rights.watchers && html`<${Watchers} factKey=${key} revision=${revision} />`}
      </ol>`;
  });
  return card(keyLink(key), stages, tools);
}

/** @param {Route} route */
export function ChangePage({ params: { key, revision } }) {
  return key && revisionOf(revision)
    ? html`<${Path} key="${revision} ${key}" factKey=${key} revision=${revisionOf(revision)} />`
    : empty("This link names no change", "It needs a key and a revision.");
}
