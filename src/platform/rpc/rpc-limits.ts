/**
 * Message size limit in both directions: a complete assignment set or a snapshot chunk must fit, which gRPC's default
 * of 4 MiB does not allow.
 */
export const MESSAGE_BYTES_MAX = 64 * 1024 * 1024
/** Message size limit for callers without a certificate, which only request one with a join token. */
export const ANONYMOUS_BYTES_MAX = 64 * 1024
/** Idle time before a keepalive request. */
export const KEEPALIVE_TIME_MS = 2_000
/** Timeout of a keepalive request. Together with the time above, a broken connection is detected in about 5 s. */
export const KEEPALIVE_TIMEOUT_MS = 3_000
/** A manager closes a caller's connection after this silence. Generous, since a node's tasks may slow it down. */
export const CALLER_SILENCE_MAX_MS = 30_000
/**
 * After a suspension of this length, a process must assume that its peers have closed its channels: equal to their
 * keepalive timeout.
 */
export const STALL_MS = KEEPALIVE_TIMEOUT_MS
/** How often a connection records that its process is running. */
export const ALIVE_NOTE_MS = 1_000
/** Connect timeout. A call without a connection by then fails with `unavailable`, whatever its own deadline. */
export const CONNECT_TIMEOUT_MS = 5_000
/**
 * Limit for error texts on the wire: HTTP/2 headers are limited to 16 KiB, and percent-encoding may triple the length.
 */
export const ERROR_TEXT_MAX = 3_000
/** How long a disposed server waits for its aborted handlers. */
export const SHUTDOWN_GRACE_MS = 2_000
/** Timeout of a TLS handshake. */
export const HANDSHAKE_TIMEOUT_MS = 10_000
/**
 * HTTP/2 window for each connection. With the default of 64 KiB, sender and receiver would mostly wait for each other.
 */
export const WINDOW_BYTES = 1024 * 1024
