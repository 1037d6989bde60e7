/** Prefix of `Status.Message` for a node that is ready, but gets no new tasks because it cannot store them. */
export const DISK_FULL = 'disk full'
/** Prefix of `Status.Message` for a node that accepts only replacement tasks. */
export const DISK_NEARLY_FULL = 'disk nearly full'
/** Prefix of `Status.Message` for a node that accepts all tasks, but stays above the high watermark despite cleanup. */
export const DISK_FILLING = 'disk filling'
