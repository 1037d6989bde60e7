/**
 * The error of a task's container if its host went down in order, and if it did not. Managers read these texts from
 * nodes of any version, so the wording must not change.
 */
export const HOST_SHUTDOWN = 'stopped by a shutdown of its host'
export const HOST_FAILURE = 'stopped by a power failure or reset of its host'

/** Which of the two ends a task's error or status message; undefined if neither does. */
export function hostEndIn(text: string): string | undefined {
  return [HOST_SHUTDOWN, HOST_FAILURE].find(end => text.endsWith(end))
}
