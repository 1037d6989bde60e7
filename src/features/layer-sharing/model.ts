/** How long a node offers a blob that it has fetched for a task. Docker Hub counts pulls over the same time. */
export const OFFER_TTL_MS = 6 * 60 * 60_000
/** Length of an offer's key, and the limit for its id. */
export const OFFER_KEY_BYTES = 32
export const OFFER_ID_LENGTH_MAX = 64
