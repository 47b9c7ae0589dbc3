// SPDX-License-Identifier: Apache-2.0
// Uses KV, a watch, a lease and a lock through the npm package etcd3. Usage: client.js HOST:PORT PREFIX
'use strict';
const assert = require('node:assert/strict');
const { on } = require('node:events');
const { Etcd3, EtcdLockFailedError } = require('etcd3');

async function main(endpoint, prefix) {
  const store = new Etcd3({ hosts: endpoint });
  const key = `${prefix}/a`;

  const watcher = await store.watch().prefix(`${prefix}/`).withPreviousKV().create();
  const puts = on(watcher, 'put');
  const deletes = on(watcher, 'delete');
  await store.put(key).value('1');
  const swap = () => store.if(key, 'Value', '==', '1').then(store.put(key).value('2')).commit();
  assert.equal((await swap()).succeeded, true);
  assert.equal((await swap()).succeeded, false);
  assert.deepEqual(await store.getAll().prefix(`${prefix}/`).strings(), { [key]: '2' });
  assert.equal(String((await puts.next()).value[0].value), '1');
  const [current, previous] = (await puts.next()).value;
  assert.deepEqual([String(current.value), String(previous.value)], ['2', '1']);

  const lease = store.lease(300);
  await lease.put(key).value('leased');
  assert.equal((await lease.keepaliveOnce()).TTL, '300');
  await lease.revoke();
  assert.equal(await store.get(key).string(), null);
  assert.equal(String((await deletes.next()).value[1].value), 'leased');
  await watcher.cancel();

  const lock = await store.lock(`${prefix}-lock`).ttl(300).acquire();
  await assert.rejects(store.lock(`${prefix}-lock`).acquire(), EtcdLockFailedError);
  await lock.release();
  assert.equal(await store.lock(`${prefix}-lock`).do(() => 'acquired'), 'acquired');
  store.close();
}

// A promise that never settles would otherwise end the process with code 0.
process.exitCode = 1;
main(process.argv[2], process.argv[3]).then(() => process.exit(0));
