import type { LiveMessage } from './live.ts'

/** Interval over which changes are batched. */
export const CHANGE_BATCH_MS = 250

/** What a manager or an agent tells its daemon. With `reset`, it has all rows and the recent events. */
export type RowChanges = Omit<LiveMessage, 'info' | 'load' | 'logs'>
