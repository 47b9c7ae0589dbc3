#!/usr/bin/env node
// SPDX-License-Identifier: Apache-2.0
// Usage: scheduler.mjs NAME COMMAND URL...
//
// Holds the lease controllers/NAME and follows desired/NAME/. For each desired state, runs COMMAND KEY REPLICAS, which
// must finish within half of the TTL, and records the result under rollout/ with a fenced write.
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";

const [NAME, COMMAND, ...urls] = process.argv.slice(2);
const TTL_MILLIS = 10_000;
const SESSION = randomBytes(16).toString("base64");
let cluster = {}, storeTimeMillis = 0, sequence = 0, renewed = -Infinity;

// Yields each line of the response. Ends early if the node fails, or is silent for three seconds.
async function* post(path, request, headers = {}) {
  const abort = new AbortController();
  const silence = setTimeout(() => abort.abort(), 3000);
  try {
    const response = await fetch(`${urls[0]}/v1/${path}`, {
      method: "POST",
      headers: { "Content-Type": "application/json", ...headers },
      body: JSON.stringify(request),
      signal: abort.signal,
    });
    let rest = "";
    for await (const text of response.body.pipeThrough(new TextDecoderStream())) {
      silence.refresh();
      const lines = (rest + text).split("\n");
      rest = lines.pop();
      yield* lines.map((line) => JSON.parse(line));
    }
  } catch {
    // The caller tries the next node.
  } finally {
    clearTimeout(silence);
  }
}

async function nextNode() {
  urls.push(urls.shift());
  await sleep(200);
}

function exitUnlessRetryable(path, error) {
  if (!error.retryAfterMillis && error.reason !== "OUTCOME_UNKNOWN") {
    console.error(`${path} failed: ${error.reason}: ${error.message}`);
    process.exit(1);
  }
}

// Retries on every node in turn. The session tag makes a write take effect at most once.
async function call(path, request, { write = false, expected } = {}) {
  const header = { ...cluster };
  if (write) {
    header.session = { id: SESSION, sequence: ++sequence, acknowledgedBelow: sequence, storeTimeMillis };
  }
  for (;; await nextNode()) {
    let response;
    for await (response of post(path, { header, ...request }, { "Stele-Timeout": "2s" }));
    if (response?.header) {
      cluster = { clusterId: response.header.clusterId, epoch: response.header.epoch };
      storeTimeMillis = response.header.storeTimeMillis;
      return response;
    }
    if (response && response.reason === expected) return null;
    if (response) exitUnlessRetryable(path, response);
  }
}

// Returns with two thirds of the TTL left, counted from before the last renewal was sent.
async function hold() {
  while (performance.now() - renewed > TTL_MILLIS / 3) {
    const sent = performance.now();
    await call("leases/renew", { lease });
    renewed = sent;
  }
}

// Yields every current and future desired state, and resumes on another node after a failure.
async function* follow() {
  let start = { initialState: true };
  for (;; await nextNode()) {
    await hold();
    const selector = { prefix: `desired/${NAME}/` };
    const create = { watchId: 1, selector, withoutDeletes: true, progressIntervalMillis: 1000, ...start };
    for await (const response of post("watch/watch", { header: cluster, create })) {
      await hold();
      if (response.initial) {
        yield* response.initial.facts;
      } else if (response.events) {
        const facts = response.events.events.map((event) => event.fact);
        yield* facts;
        if (!response.events.fragment) start = { fromRevision: facts.at(-1).modRevision + 1 };
      } else if (response.progress) {
        start = { fromRevision: response.progress.revision + 1 };
      } else if (!response.created) {
        const error = (response.refused ?? response.ended)?.problem ?? response.error ?? response;
        if (error.reason === "COMPACTED") start = { initialState: true };
        else exitUnlessRetryable("watch/watch", error);
      }
    }
  }
}

let acquired;
while (!acquired) {
  await call("cluster/hello", {}); // For the store time.
  const acquire = { name: `controllers/${NAME}`, holder: `node-${process.pid}`, ttlMillis: TTL_MILLIS };
  acquired = await call("leases/acquire", { ...acquire, waitMillis: 1500 }, { write: true, expected: "LEASE_HELD" });
}
const lease = { name: acquired.name, token: acquired.token };
console.log(`holding ${lease.name} with token ${lease.token}`);

for await (const fact of follow()) {
  await hold();
  execFileSync(COMMAND, [fact.key, String(fact.body.replicas)], { stdio: "inherit" });
  // The process may have been paused since hold(). If the lease has ended, the guard rejects this write.
  const body = { target: fact.key, toRevision: fact.modRevision, phase: "SUCCEEDED" };
  await call("facts/put", { key: fact.key.replace("desired/", "rollout/"), body, guards: [lease] }, { write: true });
}
