"""Habits of programs on gRPC's C core, which reads a stream only when the program asks for more.

Prints a line for each habit. A call that gets no response fails at its deadline.

    python3 python-habits.py HOST PORT COUNT

The server holds COUNT large values under `big/`, written from revision 2 on, and the key `small`.
"""

import os
import queue
import sys

import etcd3
from etcd3 import etcdrpc

host, port, count = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
DEADLINE_S = 30


def connect(*options):
    # Without the first option, clients share a connection.
    own = [("grpc.use_local_subchannel_pool", 1), ("grpc.max_receive_message_length", -1)]
    return etcd3.client(host, port, timeout=DEADLINE_S, grpc_options=own + list(options))


def open_watch(client):
    """Returns the responses of a watch that starts far behind, on a stream of its own."""
    create = etcdrpc.WatchCreateRequest(key=b"big/", range_end=b"big0", start_revision=2)
    requests = queue.Queue()
    requests.put(etcdrpc.WatchRequest(create_request=create))
    responses = etcdrpc.WatchStub(client.channel).Watch(iter(requests.get, None), DEADLINE_S)
    assert next(responses).created
    return responses


def get_in_callback(client):
    results = queue.Queue()

    def on_change(response):
        try:
            for _ in response.events:
                results.put(client.get("small")[0])
        except Exception as error:
            results.put(error)

    client.add_watch_prefix_callback("big/", on_change, start_revision=2)
    return all(results.get(timeout=2 * DEADLINE_S) == b"on" for _ in range(count))


def list_in_watch_loop(client):
    paused, seen = open_watch(client), 0
    for response in open_watch(client):
        assert [value for value, _ in client.get_prefix("small")] == [b"on"]
        seen += len(response.events)
        if seen == count:
            return paused.cancel()


def get_while_saving_snapshot(client):
    chunks = client.maintenancestub.Snapshot(etcdrpc.SnapshotRequest(), DEADLINE_S)
    next(chunks)
    is_served = all(client.get("big/0")[0] is not None for _ in range(30))
    return is_served and [chunk.remaining_bytes for chunk in chunks][-1] == 0


FIXED_WINDOW = [("grpc.http2.bdp_probe", 0)]
for habit, options in [
    (get_in_callback, []),
    (get_in_callback, FIXED_WINDOW),
    (list_in_watch_loop, FIXED_WINDOW),
    (get_while_saving_snapshot, FIXED_WINDOW),
]:
    try:
        outcome = habit(connect(*options))
    except Exception as error:
        outcome = type(error).__name__
    print(habit.__name__, "with a fixed window:" if options else "by default:", outcome, flush=True)
os._exit(0)  # the library's threads still wait on open streams
