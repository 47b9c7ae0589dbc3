// SPDX-License-Identifier: Apache-2.0
// The parts of the JSON API that the console reads. Only the type checker loads this file.

/**
 * @typedef {unknown} View anything that a template can contain
 * @typedef {{clusterId: string, epoch: number, member: string, leader: string, term: number, revision: number,
 *   leaderContactAgeMillis: number}} Header
 * @typedef {{rules: string[], prefixes: string[], keys: string[], more: boolean, cluster: boolean, watchers: boolean,
 *   permissions: boolean}} Rights
 * @typedef {{header: Header, caller: string, clusterName: string, writeDenial?: string, rights?: Rights}} Hello
 * @typedef {{name: string, token: number}} LeaseRef
 * @typedef {{key: string, body: string, createRevision: number, modRevision: number, version: number, by: string,
 *   timeMillis: number, lease?: LeaseRef}} Fact `body` is unparsed JSON: see `parseKeepingBodies`
 * @typedef {{revision: number, type: string, fact?: Fact, previousRevision: number, by: string,
 *   timeMillis: number}} Change
 * @typedef {{type: string, fact: Fact, previous?: Fact, by: string, timeMillis: number}} WatchEvent
 * @typedef {{name: string, node: string, applied: number, refused: number, refusal: string, connected: boolean,
 *   lastRefused: number, lastRefusal: string}} Watcher
 * @typedef {{watchers: Watcher[], unheardNodes: string[]}} Reports
 * @typedef {{id: string, client: string, role: string, healthy: boolean, revision: number, lagEntries: number,
 *   storeBytes: number, version: string, detail: string, alarms: {name: string, detail: string}[]}} NodeStatus
 * @typedef {{header: Header, floor: number, nodes: NodeStatus[], relays: NodeStatus[], featureLevel: number}} Status
 * @typedef {{severity: string, summary: string, evidence: string, nextStep: string, runbook: string}} Finding
 * @typedef {{id: string, detail: string}} MissingNode
 * @typedef {{node: string, timeMillis: number, method: string, caller: string, key: string, outcome: string,
 *   micros: number, stages: {stage: string, micros: number}[], gcMicros: number, fsyncMicros: number}} SlowCall
 * @typedef {{node: string, caller: string, host: string, protocol: string, userAgent: string, connections: number,
 *   callsPerMinute: number, rejected: number, receivedBytes: number, sentBytes: number, watchStreams: number,
 *   memoryBytes: number}} Client
 * @typedef {{name: string, label: string, value: number}} Reading
 */

/**
 * @typedef {{name: string, etcdPrefixes: string[], usage: Record<string, number>,
 *   limits: Record<string, number | undefined>}} Tenant
 */

/**
 * @typedef {{
 *   "cluster/hello": Hello,
 *   "cluster/status": Status,
 *   "facts/get": {fact?: Fact},
 *   "facts/list": {revision: number, facts: Fact[], prefixes: string[], more: boolean, nextPageToken: string},
 *   "facts/history": {changes: Change[], more: boolean},
 *   "facts/revision": {revision: number, timeMillis: number},
 *   "facts/put": {revision: number},
 *   "facts/delete": {revision: number},
 *   "tenants/list": {tenants: Tenant[]},
 *   "watch/awaitApplied": Reports,
 *   "diagnostics/findings": {findings: Finding[]},
 *   "diagnostics/inspect": {readings: Reading[]},
 *   "diagnostics/slow": {calls: SlowCall[], missing: MissingNode[], thresholdMicros: number},
 *   "diagnostics/clients": {clients: Client[], missing: MissingNode[], omitted: number},
 * }} Responses
 */

/**
 * @typedef {{page: string, params: Record<string, string | undefined>, at: number}} Route `at` is 0 when live
 * @typedef {import("./api.js").ApiError} Failure
 */

/**
 * @template T
 * @typedef {{data?: T, error?: Failure, loadedAt?: number, busy?: boolean}} Query
 */
