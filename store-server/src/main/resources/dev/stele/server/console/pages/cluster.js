// SPDX-License-Identifier: Apache-2.0
import { call } from "../lib/api.js";
import { bytes, count, label, number } from "../lib/format.js";
import { usePoll } from "../lib/query.js";
import { html } from "../lib/view.js";
import { badge, card, loaded, notice, table, text } from "../ui/parts.js";

const COMMANDS = [
  ["Collect a support bundle", "stele doctor --bundle FILE"],
  ["Move the leader", "stele cluster transfer NODE"],
  ["Add a node", "stele cluster add NODE --api HOST:PORT --raft HOST:PORT"],
  ["Remove a node", "stele cluster remove NODE"],
  ["Compact history", "stele compact REVISION"],
  ["Restore a backup", "stele snapshot restore FILE --config server.yaml"],
];

/** @param {NodeStatus} node */
const responded = (node) => node.version !== "";

/** @param {NodeStatus} node */
const toneOf = (node) => (!responded(node) ? "bad" : node.healthy && !node.alarms.length ? "good" : "warn");

/** @param {NodeStatus} node */
const roleOf = (node) => (responded(node) ? label(node.role) : "Unreachable");

/** @param {Status} status */
const leaderOf = ({ nodes, header }) => nodes.find((node) => node.id === header.leader && node.role === "LEADER");

/** @param {Finding} finding */
function finding({ severity, summary, evidence, nextStep, runbook }) {
  const detail = html`<div>${text(evidence)}</div><div><b>Next step:</b> ${nextStep} <small>${runbook}</small></div>`;
  return notice(severity === "CRITICAL" ? "bad" : "warn", text(summary), detail);
}

/** @param {Status} status */
function summary(status) {
  const voters = status.nodes.filter((node) => node.role !== "LEARNER");
  const healthy = voters.filter((node) => node.healthy).length;
  const spare = healthy - (Math.floor(voters.length / 2) + 1);
  const tiles = [
    [
      "Failure tolerance",
      spare < 0 ? "No quorum" : count(spare, "node"),
      `${healthy} of ${voters.length} voters healthy`,
    ],
    ["Leader", leaderOf(status)?.id ?? "None", `Term ${number(status.header.term)}`],
    [
      "Revision",
      number(status.header.revision),
      status.floor ? `Compacted to ${number(status.floor)}` : "Not compacted yet",
    ],
    [
      "Store size",
      bytes(Math.max(0, ...status.nodes.map((node) => node.storeBytes))),
      `Feature level ${status.featureLevel}`,
    ],
  ];
  const boxes = tiles.map(
    ([name, value, note]) => html`<div class="card"><dt>${name}</dt><dd>${value}<small>${note}</small></dd></div>`,
  );
  return html`
    <dl class="tiles">
      ${boxes}
    </dl>`;
}

/**
 * The nodes around their leader, with the lag on each link.
 * @param {Status} status
 */
function topology(status) {
  const leader = leaderOf(status);
  const others = status.nodes.filter((node) => node !== leader);
  const placed = others.map((node, i) => {
    const angle = others.length === 2 ? (i ? 1 : -1) : (2 * Math.PI * (i + 0.5)) / others.length;
    return { node, x: 190 * Math.sin(angle), y: (leader ? 170 : 80) * Math.cos(angle) };
  });
  const links = placed.map(
    ({ node, x, y }) => html`
    <g class="link ${toneOf(node)}">
      <line x2=${x} y2=${y} />
      <rect x=${x / 2 - 38} y=${y / 2 - 11} width="76" height="22" rx="11" />
      <text x=${x / 2} y=${y / 2 + 4}>${responded(node) ? `lag ${number(node.lagEntries)}` : "unknown"}</text>
    </g>`,
  );
  if (leader) placed.push({ node: leader, x: 0, y: 0 });
  const circles = placed.map(
    ({ node, x, y }) => html`
    <g class="node ${toneOf(node)} ${node === leader ? "leader" : ""}" transform="translate(${x} ${y})">
      <title>${node.id}</title><circle r="42" />
      <text class="name" y="-1">${node.id.length > 8 ? `…${node.id.slice(-7)}` : node.id}</text>
      <text y="16">${roleOf(node)}</text>
    </g>`,
  );
  const [top, bottom] = [Math.min, Math.max].map((pick) => pick(0, ...placed.map(({ y }) => y)));
  return html`
    <svg class="topology" viewBox="-235 ${top - 50} 470 ${bottom - top + 100}"
      role="img" aria-label="Nodes and their lag">
      ${leader && links}${circles}
    </svg>`;
}

/** @param {NodeStatus} node */
const notes = (node) => [node.detail, ...node.alarms.map(({ name, detail }) => `${name}: ${detail}`)].filter(Boolean);

/** @param {Status} status */
function relayTable({ relays }) {
  return table(relays, [
    ["Relay", (node) => html`<b>${node.id}</b><small class="line nowrap">${node.client}</small>`],
    [
      "State",
      (node) => [
        badge(toneOf(node), responded(node) ? "Relay" : "Unreachable"),
        notes(node).map((note) => html`<small class="line">${note}</small>`),
      ],
    ],
    ["Lag in log entries", (node) => (responded(node) ? number(node.lagEntries) : "–"), "number"],
    ["Version", (node) => node.version || "–", "wide-only muted"],
  ]);
}

/** @param {Status} status */
function nodeTable({ nodes }) {
  return table(nodes, [
    ["Node", (node) => html`<b>${node.id}</b><small class="line nowrap">${node.client}</small>`],
    [
      "State",
      (node) => [
        badge(toneOf(node), roleOf(node)),
        notes(node).map((note) => html`<small class="line">${note}</small>`),
      ],
    ],
    ["Revision", (node) => (responded(node) ? number(node.revision) : "–"), "number"],
    ["Version", (node) => node.version || "–", "wide-only muted"],
  ]);
}

export function ClusterPage() {
  const status = usePoll(() => call("cluster/status"), [], 1000);
  const findings = usePoll(() => call("diagnostics/findings"), [], 5000);
  const commands = COMMANDS.map(([task, command]) => html`<div><dt>${task}</dt><dd><code>${command}</code></dd></div>`);
  const checks = loaded(findings, (data) =>
    data.findings.length ? data.findings.map(finding) : notice("good", "All checks pass"),
  );
  return html`
    ${checks}
    ${loaded(
      status,
      (data) => html`
      ${summary(data)}
      <div class="columns">
        ${card("Replication", topology(data), html`<small>Lag in log entries</small>`)}${card("Nodes", nodeTable(data))}
      </div>
      ${data.relays.length > 0 && card("Relays", relayTable(data))}`,
    )}
    ${card("On the command line", html`<dl class="commands">${commands}</dl>`)}`;
}
