# SPDX-License-Identifier: Apache-2.0
"""Two Kubernetes API servers and a Patroni cluster share one Stele as tenants, and one of them floods it.

    tenants-on.py STELE TLS_DIRECTORY ENDPOINTS PORT

`run tenants` starts the store, which trusts the CA platform.crt, and sets the admin's STELE_* variables.
Uses PORT and the next seven loopback ports.
"""
import asyncio
import http.client
import itertools
import json
import multiprocessing
import os
import secrets
import shutil
import ssl
import subprocess
import sys
import time
from collections import Counter
from pathlib import Path

import grpc
from etcd3 import etcdrpc as rpc

STELE, TLS, ENDPOINTS, PORT = sys.argv[1], Path(sys.argv[2]), sys.argv[3].split(","), int(sys.argv[4])
WORK = TLS.parent.parent
PREFIXES = {"acme": "/acme/", "noisy": "/noisy/", "db": "/service/"}
QUOTA, CONNECTIONS, SECONDS = 1000, 500, 20


def stele(*arguments):
    return subprocess.run([STELE, *arguments], check=True, stdout=subprocess.PIPE, text=True).stdout


def check(description, passed):
    print("ok    " if passed else "FAILED", description, flush=True)
    if not passed:
        sys.exit(1)


def credentials(tenant):
    names = ("ca.crt", f"{tenant}.key", f"{tenant}.crt")
    return grpc.ssl_channel_credentials(*((TLS / name).read_bytes() for name in names))


def issue(path, *options):
    command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1".split()
    subprocess.run([*command, "-subj", "/CN=" + path.name, "-keyout", f"{path}.key", "-out", f"{path}.crt", *options],
                   check=True, stderr=subprocess.DEVNULL)


def define(tenant):
    quotas = ["--max-facts", str(QUOTA)] if tenant == "noisy" else []
    stele("tenant", "set", tenant, "--etcd-prefix", PREFIXES[tenant], "--max-writes", "200", *quotas)
    stele("auth", "role", "set", tenant, f"read tenant:{tenant}", f"write tenant:{tenant}", "read etcd:compact_rev_key")
    issue(TLS / tenant, "-CA", WORK / "platform.crt", "-CAkey", WORK / "platform.key",
          "-addext", "basicConstraints=CA:FALSE", "-addext", "extendedKeyUsage=clientAuth")
    stele("auth", "grant", tenant, "cn:" + tenant)


class ApiServer:
    def __init__(self, tenant, port):
        self.port, self.token, self.names, self.connection = port, secrets.token_hex(), itertools.count(), None
        (WORK / f"{tenant}.csv").write_text(f"{self.token},admin,admin,system:masters\n")
        certificate, key = WORK / "server.crt", WORK / "server.key"
        self.process = subprocess.Popen(
            [shutil.which("kube-apiserver"), "--etcd-servers=" + ",".join("https://" + each for each in ENDPOINTS),
             f"--etcd-prefix=/{tenant}/registry", "--etcd-compaction-interval=0", f"--etcd-cafile={TLS}/ca.crt",
             f"--etcd-certfile={TLS}/{tenant}.crt", f"--etcd-keyfile={TLS}/{tenant}.key", f"--secure-port={port}",
             "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none",
             f"--tls-cert-file={certificate}", f"--tls-private-key-file={key}", "--authorization-mode=RBAC",
             f"--token-auth-file={WORK}/{tenant}.csv", "--service-account-issuer=https://127.0.0.1",
             f"--service-account-key-file={certificate}", f"--service-account-signing-key-file={key}",
             "--service-cluster-ip-range=10.0.0.0/24"],
            env={"HOME": str(WORK)}, stdout=open(WORK / f"{tenant}.log", "w"), stderr=subprocess.STDOUT)

    def call(self, method, path, body=None):
        self.connection = self.connection or http.client.HTTPSConnection(
            "127.0.0.1", self.port, timeout=60, context=ssl.create_default_context(cafile=WORK / "server.crt"))
        headers = {"Authorization": "Bearer " + self.token, "Content-Type": "application/json"}
        self.connection.request(method, path, body and json.dumps(body), headers)
        response = self.connection.getresponse()
        return response.status, response.read().decode()

    def is_ready(self):
        deadline = time.monotonic() + 180
        while time.monotonic() < deadline and self.process.poll() is None:
            try:
                if self.call("GET", "/readyz")[0] == self.call("GET", "/api/v1/namespaces/default")[0] == 200:
                    return True
            except OSError:
                self.connection = None
            time.sleep(0.5)
        return False

    def create(self):
        body = {"metadata": {"name": f"c{next(self.names)}"}}
        return self.call("POST", "/api/v1/namespaces/default/configmaps", body)


def start_patroni():
    # The members may run as another user.
    WORK.chmod(0o711)
    for name in ("ca.crt", "db.crt", "db.key"):
        Path(shutil.copy(TLS / name, WORK)).chmod(0o644)
    settings = f"protocol: https, cacert: {WORK}/ca.crt, cert: {WORK}/db.crt, key: {WORK}/db.key"
    return subprocess.Popen([Path(__file__).with_name("patroni-on"), ",".join(ENDPOINTS), str(PORT + 4)],
                            env={**os.environ, "PATRONI_ON_ETCD": settings})


def key_range(tenant):
    prefix = PREFIXES[tenant].encode()
    return {"key": prefix, "range_end": prefix[:-1] + b"0"}


def is_denied(call):
    try:
        response = call()
        return "permission denied" in getattr(response, "cancel_reason", "")
    except grpc.RpcError as error:
        return error.code() == grpc.StatusCode.PERMISSION_DENIED


def check_isolation(channels):
    for owner, other in itertools.permutations(channels, 2):
        own, foreign = channels[owner], channels[other]
        lease = rpc.LeaseStub(own).LeaseGrant(rpc.LeaseGrantRequest(TTL=600), 30).ID
        read = rpc.RangeRequest(limit=1, **key_range(owner))
        watch = rpc.WatchRequest(create_request=rpc.WatchCreateRequest(**key_range(owner)))
        revoke = rpc.LeaseRevokeRequest(ID=lease)
        check(f"{other} cannot read or watch the keys of {owner}, or revoke its lease",
              is_denied(lambda: rpc.KVStub(foreign).Range(read, 30))
              and is_denied(lambda: next(rpc.WatchStub(foreign).Watch(iter([watch]), 30)))
              and is_denied(lambda: rpc.LeaseStub(foreign).LeaseRevoke(revoke, 30))
              and not is_denied(lambda: rpc.KVStub(own).Range(read, 30))
              and not is_denied(lambda: rpc.LeaseStub(own).LeaseRevoke(revoke, 30)))


def flood(is_full, stop):
    """Each connection sends its next put as soon as the last one is answered."""
    outcomes, keys = Counter(), itertools.count()

    async def connect(index, turn):
        channel = grpc.aio.secure_channel(
            ENDPOINTS[index % len(ENDPOINTS)], credentials("noisy"), [("grpc.use_local_subchannel_pool", 1)])
        async with turn:
            await channel.channel_ready()
        return channel

    async def write(channel):
        kv = rpc.KVStub(channel)
        while not stop.is_set():
            try:
                await kv.Put(rpc.PutRequest(key=b"/noisy/flood/%d" % next(keys), value=b"x" * 1024), timeout=30)
                outcomes["accepted"] += 1
            except grpc.RpcError as error:
                outcomes[error.details()] += 1
                if "space exceeded" in error.details():
                    is_full.set()

    async def run():
        turn = asyncio.Semaphore(8)
        channels = await asyncio.gather(*(connect(index, turn) for index in range(CONNECTIONS)))
        began = time.monotonic()
        await asyncio.gather(*map(write, channels))
        print(f"       flood of {time.monotonic() - began:.0f} s over {len(channels)} connections: {dict(outcomes)}")

    asyncio.run(run())


def measure(label, acme, db):
    put = rpc.PutRequest(key=b"/service/probe")
    probes = {"acme creates a ConfigMap": lambda: acme.create()[0] == 201,
              "db puts a key": lambda: rpc.KVStub(db).Put(put, 30).header.revision > 0}
    millis, failures, end = {name: [] for name in probes}, 0, time.monotonic() + SECONDS
    while time.monotonic() < end:
        for name, probe in probes.items():
            began = time.monotonic()
            failures += not probe()
            millis[name].append((time.monotonic() - began) * 1000)
        time.sleep(0.02)  # well below their own write rates
    check(f"all writes of acme and db succeed {label}", failures == 0)
    for name, samples in millis.items():
        samples.sort()
        count = len(samples)
        print(f"       {name}: p50 {samples[count // 2]:.1f} ms, p99 {samples[count * 99 // 100]:.1f} ms of {count}")


def check_flood(acme, noisy, channels):
    measure("without the flood", acme, channels["db"])
    context = multiprocessing.get_context("spawn")
    is_full, stop = context.Event(), context.Event()
    flooder = context.Process(target=flood, args=(is_full, stop), daemon=True)
    flooder.start()
    check("noisy fills its quota", is_full.wait(120))
    measure("during the flood", acme, channels["db"])
    stop.set()
    flooder.join()
    usage = {each["name"]: each["usage"] for each in json.loads(stele("tenant", "list", "-o", "json"))["tenants"]}
    check(f"noisy has exactly {QUOTA} facts", usage["noisy"]["facts"] == QUOTA)
    check("its API server reports that space is exceeded", "database space exceeded" in noisy.create()[1])
    delete = rpc.DeleteRangeRequest(key=b"/noisy/flood/", range_end=b"/noisy/flood0")
    rpc.KVStub(channels["noisy"]).DeleteRange(delete, 30)
    check("it writes again after a delete", noisy.create()[0] == 201)


def main():
    for tenant in PREFIXES:
        define(tenant)
    issue(WORK / "server", "-addext", "subjectAltName=IP:127.0.0.1")
    acme, noisy, patroni = ApiServer("acme", PORT), ApiServer("noisy", PORT + 1), None
    try:
        check("both API servers start", acme.is_ready() and noisy.is_ready())
        patroni = start_patroni()
        channels = {tenant: grpc.secure_channel(ENDPOINTS[0], credentials(tenant)) for tenant in PREFIXES}
        check_isolation(channels)
        check_flood(acme, noisy, channels)
        check("Patroni passes its checks meanwhile", patroni.wait() == 0)
        check("both API servers are still ready", acme.is_ready() and noisy.is_ready())
    finally:
        acme.process.kill()
        noisy.process.kill()
        if patroni:
            patroni.terminate()
            patroni.wait()


if __name__ == "__main__":
    main()
