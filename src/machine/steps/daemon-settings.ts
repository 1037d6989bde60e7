import { isDeepStrictEqual } from 'node:util'
import { messageOf } from '../../base/errors.ts'
import { machineProblem } from '../machine-parts.ts'
import type { SshHost } from '../ssh/ssh-host.ts'
import { withArguments } from '../ssh/with-arguments.ts'
import { TEXT as REPLACE_SETTINGS } from '../scripts/replace-settings.sh.js'

const SETTINGS_FILE = '/etc/shoal/daemon.json'

/** Keys of daemon.json. */
export type DaemonSettings = Readonly<Record<string, unknown>>

/** Lists are joined, other values replaced. */
export function mergeSettings(present: DaemonSettings, wanted: DaemonSettings): DaemonSettings {
  const merged = Object.entries(wanted).map(([key, value]) => {
    const old = present[key]
    const isList = Array.isArray(old) && Array.isArray(value)
    return [key, isList ? [...new Set<unknown>([...(old as unknown[]), ...(value as unknown[])])] : value] as const
  })
  return { ...present, ...Object.fromEntries(merged) }
}

/**
 * Adds settings to the host's daemon.json and restarts the daemon, if they are new and valid.
 * @returns whether they were new
 */
export async function applySettings(host: SshHost, wanted: DaemonSettings): Promise<boolean> {
  if (Object.keys(wanted).length === 0) return false
  const text = await host.run(`[ ! -e ${SETTINGS_FILE} ] || cat ${SETTINGS_FILE}`)
  let present: DaemonSettings
  try {
    present = JSON.parse(text || '{}') as DaemonSettings
  } catch (error) {
    throw machineProblem(`${host.hostname}: ${SETTINGS_FILE} is not plain JSON (${messageOf(error)}). Edit it by hand`)
  }
  const merged = mergeSettings(present, wanted)
  if (isDeepStrictEqual(merged, present)) return false
  await host.run(withArguments(REPLACE_SETTINGS, SETTINGS_FILE), { input: `${JSON.stringify(merged, undefined, 2)}\n` })
  return true
}
