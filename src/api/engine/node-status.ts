/** Begins `Status.Message` of a node that is ready, but gets no new tasks because it cannot store them. */
export const DISK_FULL = 'disk full'
