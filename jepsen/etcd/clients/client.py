# SPDX-License-Identifier: Apache-2.0
"""Uses KV, a watch, a lease and a lock through python-etcd3. Usage: client.py HOST:PORT PREFIX"""
import sys

import etcd3


def main(endpoint: str, prefix: str) -> None:
    host, port = endpoint.split(":")
    store = etcd3.client(host, int(port), timeout=30)
    key = prefix + "/a"

    events, cancel = store.watch_prefix(prefix + "/", prev_kv=True)
    store.put(key, "1")
    assert store.replace(key, "1", "2")
    assert not store.replace(key, "1", "3")
    value, meta = store.get(key)
    assert (value, meta.version) == (b"2", 2)
    assert store.delete(key)
    seen = [next(events) for _ in range(3)]
    assert [(type(it).__name__, it.value, it.prev_value) for it in seen] == [
        ("PutEvent", b"1", b""),
        ("PutEvent", b"2", b"1"),
        ("DeleteEvent", b"", b"2"),
    ]

    lease = store.lease(300)
    store.put(key, "leased", lease=lease)
    assert [it.TTL for it in lease.refresh()] == [300]
    assert list(lease.keys) == [key.encode()]
    lease.revoke()
    assert store.get(key) == (None, None)
    assert [type(next(events)).__name__ for _ in range(2)] == ["PutEvent", "DeleteEvent"]
    cancel()

    first, second = store.lock(prefix, ttl=300), store.lock(prefix, ttl=300)
    assert first.acquire(timeout=30)
    assert first.is_acquired() and not second.is_acquired()
    assert first.release()
    assert second.acquire(timeout=30)
    assert not first.is_acquired()
    assert second.release()

    assert store.status().leader.id in [member.id for member in store.members]


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2])
