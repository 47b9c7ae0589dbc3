// SPDX-License-Identifier: Apache-2.0
import { call } from "../lib/api.js";
import { bytes, number } from "../lib/format.js";
import { usePoll } from "../lib/query.js";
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
  if (!tenants.length) return empty("No tenants", html`Add one with <code>stele tenant set</code>.`);
  const rows = tenants.toSorted((a, b) => fullest(b) - fullest(a));
  return [
    table(rows, [
      ["Tenant", name],
      ["Facts", stored("facts", number)],
      ["Size", stored("bytes", bytes)],
      ["Leases", stored("leases", number)],
      ["Rate limits", rates, "muted wide-only"],
    ]),
    footnote(html`To change a quota, run <code>stele tenant set</code>.`),
  ];
}

async function visibleTenants() {
  const response = await call("tenants/list", { local: true });
  // An empty list means that there are none only to a caller that may read the cluster. Others get that error.
  if (!response.tenants.length) await call("cluster/status");
  return response;
}

export function TenantsPage() {
  const tenants = usePoll(visibleTenants, [], 3000);
  return card("Usage", loaded(tenants, usageTable));
}
