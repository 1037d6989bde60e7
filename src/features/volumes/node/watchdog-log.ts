/** Watchdogs outlive the daemon, so their standard error is a file, which the daemon moves into its own log. */
import { mkdirSync, readFileSync, statSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import type { VolumeHost } from './volume-host.ts'

const LOG_FILE_NAME = 'watchdogs.log'

/** The file for a new watchdog's standard error. */
export function prepareWatchdogLogPath({ runFolder }: Pick<VolumeHost, 'runFolder'>): string {
  mkdirSync(runFolder, { recursive: true, mode: 0o700 })
  return join(runFolder, LOG_FILE_NAME)
}

export function forwardWatchdogLog({ runFolder, logger }: Pick<VolumeHost, 'runFolder' | 'logger'>): void {
  const path = join(runFolder, LOG_FILE_NAME)
  if ((statSync(path, { throwIfNoEntry: false })?.size ?? 0) === 0) return
  const lines = new Set(readFileSync(path, 'utf8').trim().split('\n'))
  truncateSync(path)
  for (const line of lines) logger.warn('output of a volume watchdog', { line })
}
