import { readFileSync, writeFileSync } from 'node:fs'

const OOM_SCORE_PATH = '/proc/self/oom_score_adj'
/**
 * With this margin, the OOM killer picks a Shoal process only if it exceeds every task by half of the host's memory.
 * That process is then the cause of the shortage, and containers survive it.
 */
const OOM_SCORE_MARGIN = 500

/**
 * Makes the OOM killer pick tasks before this process, and before the manager, monitors and proxy, which inherit its
 * score. Containers do not inherit it.
 * @param given the setting `oom-score-adjust`; 0 leaves the score as it is
 * @returns the offset to add to tasks' scores if this process may not lower its own
 */
export function protectFromOomKiller(given: number | undefined, path = OOM_SCORE_PATH): number {
  if (given !== undefined) {
    if (given !== 0) writeFileSync(path, String(given))
    return 0
  }
  const own = Number(readFileSync(path, 'utf8'))
  // The service manager has already lowered the score.
  if (own < 0) return 0
  try {
    writeFileSync(path, String(-OOM_SCORE_MARGIN))
    return 0
  } catch {
    // Without CAP_SYS_RESOURCE, as in system containers.
    return own + OOM_SCORE_MARGIN
  }
}
