"""Writes keys through Patroni's etcd client, which follows the member list. Prints each that is acknowledged."""

import itertools
import sys
import time

from patroni.dcs.etcd3 import Etcd3

hosts, cacert, cert, key = sys.argv[1:]
dcs = Etcd3({
    'scope': 'db', 'name': 'one', 'namespace': '/service/', 'ttl': 30, 'loop_wait': 10, 'retry_timeout': 10,
    'protocol': 'https', 'hosts': hosts, 'cacert': cacert, 'cert': cert, 'key': key,
})
for number in itertools.count():
    name = f'patroni/{number}'
    try:
        reply = dcs.retry(dcs._client.put, name, 'value')
        print(f"{name}@{reply['header']['revision']}", flush=True)
    except Exception as error:
        print(error, file=sys.stderr, flush=True)
    time.sleep(0.05)
