import { join } from 'node:path'

/** The program built in agent/monitor, or the build with sanitizers that sanitized-monitor.test.ts names. */
export const MONITOR_PATH =
  process.env['SHOAL_TEST_MONITOR'] ?? join(import.meta.dirname, '../../../agent/monitor/shoal-monitor')
