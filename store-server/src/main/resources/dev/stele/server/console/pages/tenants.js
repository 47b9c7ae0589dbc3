// SPDX-License-Identifier: Apache-2.0
import { call } from "../lib/api.js";
import { bytes, number } from "../lib/format.js";
import { shownRule } from "../lib/keys.js";
import { usePoll } from "../lib/query.js";
import { ownTenants, rights } from "../lib/rights.js";
import { html } from "../lib/view.js";
import { badge, card, empty, footnote, loaded, meter, path, table, text } from "../ui/parts.js";

const NEARLY_FULL = 0.8;

/** @param {Tenant} tenant @param {string} quota */
function share({ usage, limits }, quota) {
  const limit = limits[quota];
  if (limit === undefined) return 0;
  return limit ? usage[quota] / limit : 1;
}

/** @param {Tenant} tenant */
const fullest = (tenant) => Math.max(...Object.keys(tenant.usage).map((quota) => share(tenant, quota)));

/** @param {Tenant} tenant */
function name(tenant) {
  const used = fullest(tenant);
  const state = used >= 1 ? badge("bad", "Full") : used >= NEARLY_FULL && badge("warn", "Nearly full");
  return html`
    ${text(tenant.name)} ${state}
    ${tenant.etcdPrefixes.map((prefix) => html`<small class="line">${path(prefix)}</small>`)}`;
}

/** @param {string} quota @param {(value: number) => string} format */
const stored = (quota, format) => (/** @type {Tenant} */ tenant) => {
  const limit = tenant.limits[quota];
  const amount = format(tenant.usage[quota]);
  if (limit === undefined) return html`<small>${amount}, no limit</small>`;
  const used = share(tenant, quota);
  const color = used >= 1 ? "bad" : used >= NEARLY_FULL ? "warn" : "c0";
  return html`${meter([{ share: used, color }])}<small>${amount} of ${format(limit)}</small>`;
};

/** @param {Tenant} tenant */
function rates({ limits: { writes, "written-bytes": written } }) {
  return [writes && `${number(writes)} writes/s`, written && `${bytes(written)}/s`].filter(Boolean).join(", ") || "–";
}

/** @param {Responses["tenants/list"]} response */
function usageTable({ tenants }) {
  if (!tenants.length)
    return empty(
      rights.cluster ? "No tenants" : "Your tenant does not exist",
      html`Add one with <code>stele tenant set</code>.`,
    );
  const rows = tenants.toSorted((a, b) => fullest(b) - fullest(a));
  return [
    table(rows, [
      ["Tenant", name],
      ["Facts", stored("facts", number)],
      ["Size", stored("bytes", bytes)],
      ["Leases", stored("leases", number)],
      ["Rate limits", rates, "muted wide-only"],
    ]),
    footnote(html`An admin can change a quota with <code>stele tenant set</code>.`),
  ];
}

/** @param {{title: string, only?: string[]}} props */
function Usage({ title, only }) {
  const query = usePoll(() => call("tenants/list", { local: true }), [], 3000);
  const chosen = (/** @type {Tenant} */ tenant) => only?.includes(tenant.name) ?? true;
  return card(
    title,
    loaded(query, ({ tenants }) => usageTable({ tenants: tenants.filter(chosen) })),
  );
}

export const TenantsPage = () => html`<${Usage} title="Usage" />`;

/** @param {string} target of a rule */
function covered(target) {
  const tenant = /^tenant:(.*)/.exec(target)?.[1];
  const hint = tenant && `KIND/${tenant}/…, such as config/${tenant}/web, and the tenant's etcd prefixes`;
  return html`${path(target)}${hint && html`<small class="line">${hint}</small>`}`;
}

/** The caller's own rules and quotas. */
export function ownAccess() {
  const byTarget = Map.groupBy(rights.rules.map(shownRule), (rule) => rule.slice(rule.indexOf(" ") + 1));
  const rules = table(
    [...byTarget],
    [
      ["Target", ([target]) => covered(target)],
      ["You can", ([, own]) => own.map((rule) => rule.split(" ")[0]).join(", "), "nowrap"],
    ],
  );
  const partial = rights.more && footnote("You have more rules or prefixes than are shown. Enter a prefix to open it.");
  return html`
    <div class="loaded">
      ${card("Your rights", [rules, partial])}
      ${ownTenants().length > 0 && html`<${Usage} title="Your quota" only=${ownTenants()} />`}
    </div>`;
}
