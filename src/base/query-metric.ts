/**
 * Queries one number from Prometheus: a scalar, or a vector with one series. Implemented in
 * src/platform/metrics/query-prometheus.ts.
 * @throws ShoalError `metric-unavailable` with a message for the user
 */
export type QueryMetric = (url: string, query: string, signal: AbortSignal) => Promise<number>
