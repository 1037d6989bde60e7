import { parseDurationWithDaysNs } from '../../../base/duration.ts'
import { NS_PER_MS } from '../defaults.ts'
import type { Labels } from '../labels/label-values.ts'
import { badValue, listOf, switchOf } from './http-values.ts'

export const ASSETS_LABEL = 'shoal.http.assets'
const DAY_MS = 86_400_000
export const ASSETS_KEEP_DEFAULT_MS = DAY_MS
/** A new version is stored before the network's table names it, and must not expire meanwhile. */
const KEEP_MIN_MS = 60_000
const KEEP_DAYS_MAX = 30
const FOLDERS_MAX = 20
const FOLDER = /^(\/[^=\p{Cc}]*?)\s*(?:=\s*(\/[\w.~@/-]*))?$/u

/** Which of a service's scripts, styles, fonts and images the ingress keeps across deployments, and for how long. */
export interface AssetSettings {
  readonly isOn: boolean
  /** How long a version's files are served after its last task has stopped. */
  readonly keepMs: number
  /** Empty: the files are found by the hashes in their names. */
  readonly folders: readonly AssetFolder[]
}

export interface AssetFolder {
  /** In the container. */
  readonly path: string
  /** The path at which the task serves the folder. Absent: it is found by trying. */
  readonly url?: string
}

/**
 * Reads a value such as `off`, `7d` or `/app/files=/cdn, 7d`.
 * @throws ShoalError `invalid-spec`
 */
export function readAssetSettings(labels: Labels): AssetSettings {
  const label = { name: ASSETS_LABEL, value: labels[ASSETS_LABEL] ?? 'true' }
  const isOn = switchOf(label)
  if (isOn !== undefined) return { isOn, keepMs: ASSETS_KEEP_DEFAULT_MS, folders: [] }
  const items = listOf(label.value)
  const folders = items.flatMap((item): readonly AssetFolder[] => {
    const [, path, url] = FOLDER.exec(item) ?? []
    return path === undefined ? [] : [{ path, ...(url !== undefined && { url: url.replace(/\/+$/, '') }) }]
  })
  const [time, ...others] = items.filter(item => !FOLDER.test(item))
  const keepMs = time === undefined ? ASSETS_KEEP_DEFAULT_MS : (parseDurationWithDaysNs(time) ?? -1) / NS_PER_MS
  const isValid = others.length === 0 && keepMs >= KEEP_MIN_MS && keepMs <= KEEP_DAYS_MAX * DAY_MS
  if (!isValid || items.length === 0 || folders.length > FOLDERS_MAX)
    throw badValue(
      label,
      `off, a time from 1m to ${KEEP_DAYS_MAX}d, or folders of the container such as /app/dist/assets`,
    )
  return { isOn: true, keepMs, folders }
}
