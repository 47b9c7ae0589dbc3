#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Usage: scheduler.py NAME COMMAND URL...

Holds the lease controllers/NAME and follows desired/NAME/. For each desired state, runs COMMAND KEY REPLICAS, which
must finish within half of the TTL, and records the result under rollout/ with a fenced write.
"""
import base64, http.client, json, os, subprocess, sys, time, urllib.error, urllib.request

NAME, COMMAND, *urls = sys.argv[1:]
TTL = 10  # seconds
SESSION = base64.b64encode(os.urandom(16)).decode()
NETWORK_ERRORS = (OSError, http.client.HTTPException, json.JSONDecodeError)
cluster, store_time, sequence, renewed = {}, 0, 0, float("-inf")


def post(path, request, headers):
    headers = {"Content-Type": "application/json", **headers}
    try:
        return urllib.request.urlopen(
            urllib.request.Request(f"{urls[0]}/v1/{path}", json.dumps(request).encode(), headers), timeout=3)
    except urllib.error.HTTPError as error:
        return error  # Its body is JSON too.


def next_node():
    urls.append(urls.pop(0))
    time.sleep(0.2)


def exit_unless_retryable(path, error):
    if not error.get("retryAfterMillis") and error["reason"] != "OUTCOME_UNKNOWN":
        sys.exit(f"{path} failed: {error['reason']}: {error['message']}")


def call(path, request, write=False, expected=None):
    """Retries on every node in turn. The session tag makes a write take effect at most once."""
    global cluster, store_time, sequence
    header = dict(cluster)
    if write:
        sequence += 1
        header["session"] = {
            "id": SESSION, "sequence": sequence, "acknowledgedBelow": sequence, "storeTimeMillis": store_time}
    while True:
        try:
            with post(path, {"header": header, **request}, {"Stele-Timeout": "2s"}) as stream:
                response = json.load(stream)
            if "reason" not in response:
                cluster = {field: response["header"][field] for field in ("clusterId", "epoch")}
                store_time = response["header"]["storeTimeMillis"]
                return response
            if response["reason"] == expected:
                return None
            exit_unless_retryable(path, response)
        except NETWORK_ERRORS:
            pass
        next_node()


def hold():
    """Returns with two thirds of the TTL left, counted from before the last renewal was sent."""
    global renewed
    while time.monotonic() - renewed > TTL / 3:
        sent = time.monotonic()
        call("leases/renew", {"lease": lease})
        renewed = sent


def follow():
    """Yields every current and future desired state, and resumes on another node after a failure."""
    start = {"initialState": True}
    while True:
        hold()
        create = {"watchId": 1, "selector": {"prefix": f"desired/{NAME}/"}, "withoutDeletes": True,
                  "progressIntervalMillis": 1000, **start}
        try:
            with post("watch/watch", {"header": cluster, "create": create}, {}) as stream:
                for response in map(json.loads, stream):
                    hold()
                    if "initial" in response:
                        yield from response["initial"]["facts"]
                    elif "events" in response:
                        facts = [event["fact"] for event in response["events"]["events"]]
                        yield from facts
                        if not response["events"]["fragment"]:
                            start = {"fromRevision": facts[-1]["modRevision"] + 1}
                    elif "progress" in response:
                        start = {"fromRevision": response["progress"]["revision"] + 1}
                    elif "created" not in response:
                        end = response.get("refused") or response.get("ended")
                        error = end["problem"] if end else response.get("error", response)
                        if error["reason"] == "COMPACTED":
                            start = {"initialState": True}
                        else:
                            exit_unless_retryable("watch/watch", error)
        except NETWORK_ERRORS:
            pass
        next_node()


acquired = None
while not acquired:
    call("cluster/hello", {})  # For the store time.
    acquire = {"name": f"controllers/{NAME}", "holder": f"python-{os.getpid()}", "ttlMillis": TTL * 1000}
    acquired = call("leases/acquire", {**acquire, "waitMillis": 1500}, write=True, expected="LEASE_HELD")
lease = {"name": acquired["name"], "token": acquired["token"]}
print(f"holding {lease['name']} with token {lease['token']}", flush=True)

for fact in follow():
    hold()
    subprocess.run([COMMAND, fact["key"], str(fact["body"]["replicas"])], check=True)
    # The process may have been paused since hold(). If the lease has ended, the guard rejects this write.
    rollout = {"target": fact["key"], "toRevision": fact["modRevision"], "phase": "SUCCEEDED"}
    key = fact["key"].replace("desired/", "rollout/", 1)
    call("facts/put", {"key": key, "body": rollout, "guards": [lease]}, write=True)
