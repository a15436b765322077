/**
 * A DNS server for services and members registered in the cluster. It runs in its own thread,
 * separate from the gateway, as a client of its node. It watches the relevant keys and mirrors them
 * in an in-memory table, so queries put no load on the node.
 *
 *   web.service.kvorum.        instances of the service `web` (include/recipes.ts)
 *   v2.web.service.kvorum.     the instances of `web` with the tag `v2`
 *   0.node.kvorum.             member 0 of the cluster; its name also works
 *   www.example.com.           /skydns/com/example/www, in the SkyDNS and CoreDNS format
 *
 * The server reads keys as the cluster principal, so enabling DNS exposes these keys to anyone who
 * can reach the port.
 *
 * Sources: RFC 1034, 1035 (DNS), 2308 (negative answers), 2782 (SRV), 4592 (wildcards), 6891
 * (EDNS), 7766 (TCP), 8482 (ANY).
 */

/** The domain of the cluster's own names. */
export const DNS_DOMAIN = 'kvorum';

/** The key prefix that SkyDNS and CoreDNS's etcd plugin read. */
export const SKYDNS_PREFIX = '/skydns/';

/** The DNS port of `kvorum dev`. */
export const DNS_DEV_PORT = 8600;

/**
 * TTL of records for leased keys and members, and of negative answers. These can change at any
 * time.
 */
export const DNS_TTL_SECONDS = 5;

/** Default TTL for keys under SKYDNS_PREFIX that have no TTL and no lease, as in CoreDNS. */
export const SKYDNS_TTL_SECONDS = 300;

/**
 * Milliseconds for which the server keeps answering without a quorum confirming its data. After
 * that it returns SERVFAIL, so that clients try another server.
 */
export const DNS_STALE_MS = 300_000;

/** Milliseconds between quorum confirmations of the DNS table. */
export const DNS_CONFIRM_MS = 1_000;

/** Maximum bytes of a UDP response, chosen to avoid fragmentation (DNS flag day 2020). */
export const DNS_UDP_BYTES_MAX = 1_232;

/** Maximum bytes of a UDP response to a client that advertises no size (RFC 1035 4.2.1). */
export const DNS_UDP_BYTES_PLAIN = 512;

/** Maximum bytes of a DNS message over TCP, whose length prefix is a u16. */
export const DNS_TCP_BYTES_MAX = 65_535;

/**
 * Maximum keys in the DNS table. Further keys do not resolve until others are deleted. The server
 * logs this.
 */
export const DNS_KEYS_MAX = 100_000;

/** Maximum bytes of a key plus its value. A larger pair produces no DNS record. */
export const DNS_KEY_BYTES_MAX = 4_096;

/** Maximum bytes of keys and values in the DNS table. Further keys do not resolve. */
export const DNS_TABLE_BYTES_MAX = 64 * 1024 * 1024;

/** Maximum table entries in one DNS response. */
export const DNS_ENTRIES_MAX = 512;

/** Maximum names visited per query. A query with wildcards can match many. */
export const DNS_VISITS_MAX = 4_096;

/** Maximum round-robin rotations of a response that has several records. */
export const DNS_ROTATIONS_MAX = 8;

/** Maximum length of a CNAME chain, as in CoreDNS. */
export const DNS_CHAIN_MAX = 8;

/** Maximum bytes of cached DNS responses; beyond it, the cache is cleared. */
export const DNS_CACHE_BYTES_MAX = 16 * 1024 * 1024;

/** Maximum DNS connections over TCP; further ones are closed immediately. */
export const DNS_CONNECTIONS_MAX = 512;

/** Maximum DNS connections over TCP from one address; further ones are closed. */
export const DNS_CONNECTIONS_PER_ADDRESS_MAX = 64;

/** Milliseconds without a complete query after which a connection is closed (RFC 7766 6.2.3). */
export const DNS_IDLE_MS = 10_000;

/** Bytes of unread responses at which the server stops reading from a TCP connection. */
export const DNS_UNREAD_BYTES_MAX = 256 * 1024;

/**
 * Rate limit, per network (/24 or /56), on UDP responses larger than DNS_UDP_BYTES_PLAIN. Beyond
 * it, the server tells the client to retry over TCP. UDP source addresses can be spoofed, so this
 * keeps a node from being used in amplification attacks.
 */
export const DNS_LARGE_BYTES_PER_SECOND = 256 * 1024;
