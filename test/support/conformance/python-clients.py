"""What programs do with Debian's python3-etcd3, python3-etcd3gw and python3-etcd, which speaks v2.

Prints a line for each thing done; the same lines are expected of every server.

    python3 python-clients.py etcd3|etcd3gw|etcd|login HOST PORT
"""

import sys
import threading


def with_etcd3(host, port):
    import etcd3

    client = etcd3.client(host=host, port=port)
    client.put("key", "value")
    value, meta = client.get("key")
    print("get", value, meta.key, meta.version, meta.create_revision == meta.mod_revision)
    print("get nothing", client.get("nothing"))
    client.put("p/1", "a")
    client.put("p/2", "b")
    print("prefix", [(meta.key, value) for value, meta in client.get_prefix("p/")])
    print("sorted", [meta.key for _, meta in client.get_prefix("p/", sort_order="descend")])
    print("replace", client.replace("key", "value", "other"), client.replace("key", "value", "x"))
    succeeded, responses = client.transaction(
        compare=[client.transactions.value("key") == "other", client.transactions.version("no") == 0],
        success=[client.transactions.put("t", "1"), client.transactions.get("key")],
        failure=[client.transactions.delete("t")],
    )
    print("transaction", succeeded, [value for value, _ in responses[1]])
    print("put if absent", client.put_if_not_exists("t", "2"), client.put_if_not_exists("u", "2"))

    lease = client.lease(60)
    client.put("leased", "v", lease=lease)
    print("lease", lease.granted_ttl, lease.keys, 0 < lease.remaining_ttl <= 60)
    print("renewed", [reply.TTL for reply in lease.refresh()])
    lease.revoke()
    print("revoked", client.get("leased")[0])

    start = client.get("key")[1].mod_revision
    events, cancel = client.watch_prefix("w/", start_revision=start)
    client.put("w/1", "one")
    client.delete("w/1")
    for _ in range(2):
        event = next(events)
        print("watch", type(event).__name__, event.key, event.value)
    cancel()

    held = client.lock("lock", ttl=20)
    print("lock", held.acquire(timeout=5), held.is_acquired())
    try:
        print("second", client.lock("lock", ttl=20).acquire(timeout=0.5))
    except Exception as error:  # the library's own way to say no
        print("second", type(error).__name__)
    print("release", held.release())
    print("deleted", client.delete("key"), client.delete("key"), client.delete_prefix("p/").deleted)
    client.compact(start, physical=True)
    print("members", len(list(client.members)), client.status().leader.id != 0)
    print("alarms", list(client.list_alarms()))
    client.defragment()
    try:
        client.compact(start)
    except etcd3.exceptions.Etcd3Exception as error:
        print("compacted", type(error).__name__)
    except Exception as error:  # the library lets some of gRPC's through
        print("compacted", error.code().name, error.details())
    client.close()


def with_etcd3gw(host, port):
    import etcd3gw
    from etcd3gw import exceptions

    client = etcd3gw.Etcd3Client(host=host, port=port, api_path="/v3/")
    print("put", client.put("key", "value"), client.get("key"), client.get("nothing"))
    client.put("p/1", "a")
    client.put("p/2", "b")
    print("prefix", [(meta["key"], value) for value, meta in client.get_prefix("p/")])
    print("create", client.create("new", "1"), client.create("new", "2"))
    print("replace", client.replace("new", "1", "3"), client.replace("new", "1", "4"))
    lease = client.lease(ttl=60)
    client.put("leased", "v", lease=lease)
    print("lease", lease.keys(), 0 < lease.ttl() <= 60, lease.refresh(), lease.revoke())
    print("revoked", client.get("leased"))
    events, cancel = client.watch_prefix("w/")
    seen = []

    def read():
        for event in events:
            seen.append((event.get("type", "PUT"), event["kv"]["key"]))
            if len(seen) == 2:
                return

    reader = threading.Thread(target=read)
    reader.start()
    client.put("w/1", "one")
    client.delete("w/1")
    reader.join(20)
    cancel()
    print("watch", seen)
    lock = client.lock("lock", ttl=20)
    print("lock", lock.acquire(), lock.is_acquired(), lock.release())
    print("deleted", client.delete("key"), client.delete("key"), client.delete_prefix("p/"))
    print("members", len(client.members()), client.status()["leader"] != "0")
    try:
        client.post(client.get_url("/lease/revoke"), json={"ID": 5})
    except exceptions.Etcd3Exception as error:
        print("refused", type(error).__name__)


def with_etcd(host, port):
    import etcd

    client = etcd.Client(host=host, port=port)
    first = client.write("/app/key", "value").modifiedIndex

    def refused(ask, **options):
        try:
            return ask(**options).action
        except etcd.EtcdException as error:
            return type(error).__name__, str(error).split("[")[0]

    print("read", client.read("/app/key").value, client.get("/app").dir)
    print("nothing", refused(client.read, key="/nothing"))
    print("compared", refused(client.write, key="/app/key", value="x", prevValue="y"))
    print("there", refused(client.write, key="/app/key", value="x", prevExist=False))
    print("swapped", client.test_and_set("/app/key", "other", "value").value)
    print("queued", [client.write("/queue", job, append=True).value for job in "ab"])
    print("listed", [child.value for child in client.read("/queue", sorted=True).children])
    print("time", client.write("/app/short", "v", ttl=60).ttl, client.refresh("/app/short", ttl=90).ttl)
    print("told", client.watch("/app/key", index=first + 1, timeout=10).action)
    changes = client.eternal_watch("/app", index=first, recursive=True)
    print("changes", [next(changes).action for _ in range(3)])
    lock = etcd.Lock(client, "lock")
    print("lock", lock.acquire(blocking=True, lock_ttl=60), lock.is_acquired, lock.release())
    print("deleted", client.delete("/app", recursive=True, dir=True).action)
    url = f"http://{host}:{port}"
    print("leader", client.leader["clientURLs"] == [url], client.machines == [url])
    print("members", len(client.members), client.stats["state"] == "StateLeader")


def with_login(host, port):
    """As ann, who may read and write the key a."""
    import etcd3

    def log_in(password):
        client = etcd3.client(host=host, port=port, user="ann", password=password)
        # It sends its token as metadata, and again in a way that wants TLS.
        client.call_credentials = None
        return client

    client = log_in("word")
    client.put("a", "1")
    print("get", client.get("a")[0])
    for name, ask in {
        "another key": lambda: client.get("b"),
        "all keys": lambda: list(client.get_all()),
        "wrong password": lambda: log_in("wrong"),
        "no password": lambda: etcd3.client(host=host, port=port).get("a"),
    }.items():
        try:
            print(name, ask())
        except Exception as error:
            print(name, type(error).__name__, error.details() if hasattr(error, "details") else error)
    client.close()


if __name__ == "__main__":
    library, host, port = sys.argv[1:4]
    run = {"etcd3": with_etcd3, "etcd3gw": with_etcd3gw, "etcd": with_etcd, "login": with_login}[library]
    run(host, int(port))
