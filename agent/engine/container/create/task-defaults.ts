import type { HostConfig } from '../../../../src/api/engine/engine-json.ts'

const LOG_FILES = 3
const LOG_FILE_BYTES = { min: 100_000, max: 10_000_000 }
/** The fraction of a small disk that one log file may take. */
const LOG_FILE_SHARE = 0.005
const OOM_SCORE_MAX = 1000

/** Defaults that apply to the containers of tasks, but not to those of `docker run`. */
export interface TaskDefaults {
  /** Size of each log file where no option limits it; 0 for no limit. */
  readonly logFileBytes: number
  /**
   * Added to each task's oom_score_adj if the host does not let the daemon lower its own, so that the OOM killer still
   * prefers tasks to the daemon.
   */
  readonly oomScoreOffset: number
}

/** @param diskBytes 0 for a file system without a limit */
export function logFileBytesOn(diskBytes: number): number {
  const { min, max } = LOG_FILE_BYTES
  return diskBytes === 0 ? max : Math.min(max, Math.max(min, Math.floor((diskBytes * LOG_FILE_SHARE) / min) * min))
}

/** @param host the HostConfig, with the daemon's log options already applied */
export function withTaskDefaults(host: HostConfig, { logFileBytes, oomScoreOffset }: TaskDefaults): HostConfig {
  const { Type: driver, Config: options } = host.LogConfig ?? {}
  // The other drivers rotate their files by default.
  const isCapped = logFileBytes > 0 && driver === 'json-file' && options?.['max-size'] === undefined
  const cap = { 'max-size': `${logFileBytes / 1000}k`, 'max-file': String(LOG_FILES) }
  const score = host.OomScoreAdj ?? 0
  return {
    ...host,
    ...(isCapped && { LogConfig: { Type: driver, Config: { ...cap, ...options } } }),
    // Leave an out-of-range score unchanged, so that validation refuses it.
    ...(oomScoreOffset > 0 &&
      Math.abs(score) <= OOM_SCORE_MAX && { OomScoreAdj: Math.min(OOM_SCORE_MAX, score + oomScoreOffset) }),
  }
}
