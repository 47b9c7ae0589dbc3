// SPDX-License-Identifier: Apache-2.0
import { call } from "../lib/api.js";
import { bytes, count, duration, number, time } from "../lib/format.js";
import { kindOf, shown } from "../lib/keys.js";
import { usePoll } from "../lib/query.js";
import { link, linkHere } from "../lib/route.js";
import { html } from "../lib/view.js";
import { badge, caller, card, empty, footnote, legend, loaded, meter, notice, path, table, text } from "../ui/parts.js";

const SHORT_LIST = 5;

/** @type {Record<string, string>} a stage of reads has the color of its counterpart in writes */
const STAGES = {
  receive: "c7",
  check: "c4",
  forward: "c2",
  queue: "c3",
  thread: "c3",
  commit: "c0",
  confirm: "c5",
  apply: "c1",
  read: "c1",
  reply: "c6",
};

/** @param {number} value */
const micros = (value) => duration(value / 1000);

/** @param {MissingNode[]} nodes */
const incomplete = (nodes) => nodes.map(({ id, detail }) => notice("warn", `No data from ${id}`, detail));

/** @param {Responses["diagnostics/slow"]} response @param {number} limit */
function slowCalls({ calls, thresholdMicros }, limit) {
  if (!calls.length) {
    return thresholdMicros
      ? empty("No slow requests", `No request has taken longer than ${micros(thresholdMicros)}.`)
      : empty("Stage timing is off", html`Set <code>log.slow</code> to enable it.`);
  }
  const rows = calls.slice(0, limit);
  const longest = Math.max(...rows.map((row) => row.micros));
  /** @param {SlowCall} row */
  function stages(row) {
    const parts = row.stages.map(({ stage, micros: own }) => ({
      share: own / longest,
      color: STAGES[stage] ?? "idle",
      title: `${stage} ${micros(own)}`,
    }));
    const notes = [
      parts.toSorted((a, b) => b.share - a.share)[0]?.title,
      row.fsyncMicros && `fsync ${micros(row.fsyncMicros)}`,
      row.gcMicros && `GC ${micros(row.gcMicros)}`,
    ];
    return html`${meter(parts)}<small>${notes.filter(Boolean).join(" · ")}</small>`;
  }
  /** @param {SlowCall} row */
  const request = ({ method, outcome, key }) => html`
    ${method.replace(/^.*\./, "")} ${outcome !== "OK" && badge("bad", outcome)}
    <small class="line">${path(shown(key))}</small>`;
  return [
    table(rows, [
      ["Time", (row) => time(row.timeMillis), "muted narrow wide-only"],
      ["Request", request],
      ["Caller", (row) => html`${caller(row.caller)}<small class="line">on ${row.node}</small>`, "wide-only"],
      ["Latency", (row) => micros(row.micros), "number"],
      ["Stages", stages, "bar"],
    ]),
    legend(new Map(rows.flatMap((row) => row.stages).map(({ stage }) => [stage, STAGES[stage] ?? "idle"]))),
  ];
}

/** @param {Responses["diagnostics/clients"]} response @param {number} limit */
function busiest({ clients, omitted }, limit) {
  if (!clients.length) return empty("No connected clients");
  const peak = Math.max(1, ...clients.map((client) => client.callsPerMinute));
  /** @param {Client} client */
  const source = ({ userAgent, host, node, protocol }) =>
    html`<span title=${userAgent}>${text(host)} → ${node}, ${protocol}</span>`;
  return [
    table(clients.slice(0, limit), [
      ["Caller", (client) => caller(client.caller)],
      ["From", source, "muted wide-only"],
      ["Calls/min", (client) => number(client.callsPerMinute), "number"],
      ["", (client) => meter([{ share: client.callsPerMinute / peak, color: "c0" }]), "wide-only"],
      ["Rejected", (client) => number(client.rejected), "number"],
      ["Watch streams", (client) => number(client.watchStreams), "number wide-only"],
      ["Memory", (client) => bytes(client.memoryBytes), "number wide-only"],
      ["Traffic", (client) => bytes(client.receivedBytes + client.sentBytes), "number wide-only"],
    ]),
    omitted > 0 && footnote(`Not listed: ${count(omitted, "less busy client")}.`),
  ];
}

/** @param {{readings: Reading[]}} response */
function quotas({ readings }) {
  const limits = new Map(
    readings.filter(({ name }) => name === "facts_limit").map(({ label, value }) => [label, value]),
  );
  const kinds = readings
    .filter(({ name, value }) => name === "facts" && value > 0)
    .map(({ label, value }) => {
      const limit = Number.isSafeInteger(limits.get(label)) ? limits.get(label) : 0;
      return { prefix: `${label}/`, value, limit, share: limit ? value / limit : 0 };
    });
  const boxes = kinds
    .sort((a, b) => b.share - a.share)
    .map(
      ({ prefix, value, limit, share }) => html`
    <div>
      <div class="row spread">
        <a href=${link("facts", { prefix })}>${kindOf(prefix)}</a>
        <small>${number(value)}${limit ? ` of ${number(limit)}` : ", no limit"}</small>
      </div>
      ${meter([{ share, color: share >= 1 ? "bad" : share >= 0.8 ? "warn" : "c0" }])}
    </div>`,
    );
  return kinds.length ? html`<div class="quotas">${boxes}</div>` : empty("No facts");
}

/** @param {Route} route */
export function LoadPage({ params }) {
  const slow = usePoll(() => call("diagnostics/slow"), [], 3000);
  const clients = usePoll(() => call("diagnostics/clients"), [], 3000);
  const usage = usePoll(() => call("diagnostics/inspect"), [], 5000);
  /** @param {string} name */
  const limit = (name) => (params[name] ? Infinity : SHORT_LIST);
  /** @param {string} name */
  const toggle = (name, size = 0) =>
    size > SHORT_LIST &&
    html`
    <a href=${linkHere({ [name]: params[name] ? "" : "all" })}>${params[name] ? "Show fewer" : `Show all ${size}`}</a>`;
  return [
    card(
      "Slow requests",
      loaded(slow, (data) => [incomplete(data.missing), slowCalls(data, limit("slow"))]),
      toggle("slow", slow.data?.calls.length),
    ),
    card(
      "Busiest clients",
      loaded(clients, (data) => [incomplete(data.missing), busiest(data, limit("clients"))]),
      toggle("clients", clients.data?.clients.length),
    ),
    card("Facts per kind", loaded(usage, quotas)),
  ];
}
