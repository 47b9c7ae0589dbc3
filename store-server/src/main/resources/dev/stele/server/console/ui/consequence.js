// SPDX-License-Identifier: Apache-2.0
// What the deletion of a permission does.
import { readable } from "../lib/body.js";
import { notice, text } from "./parts.js";

/** @param {Fact} fact @returns {View} nothing unless the fact controls access */
export function consequence(fact) {
  const [, type, name] = /^stele-auth\/([^/]+)\/?(.*)$/.exec(fact.key) ?? [];
  if (!type) return undefined;
  const lines = readable(fact).text.trim().split(/\r?\n/);
  /** @param {string} field */
  const all = (field) => lines.flatMap((line) => (line.startsWith(`${field} `) ? line.slice(field.length + 1) : []));
  const granted = [...all("role").map((role) => `the role ${role}`), ...all("limit").map((it) => `the limit ${it}`)];
  const lockout = all("role").includes("admin") ? " If no admin is left, only a node's key can make a new one." : "";
  const detail = {
    mode: "Permissions will not be enforced: every caller that is not denied can read and write all tenants' data.",
    role: `Every caller with the role ${name} will lose its rights, and the watches that need them will end.`,
    grant: `${all("name").join(", ")} will lose ${granted.join(", ") || "this grant"}, unless granted again elsewhere.`,
    token: `The token ${name} will stop working, and its watches and lease renewals will end.`,
    issuer: `All JWTs from ${all("iss")} will stop working, and their watches and lease renewals will end.`,
    deny: `${lines[0]} will no longer be blocked by this denial, and can use its roles again.`,
    tenant: `The keys of ${name} stay, but its quotas end, and rules for tenant:${name} will allow nothing.`,
  }[type];
  return notice("warn", "This changes access immediately", detail && text(detail + lockout));
}
