import { createReadStream, statSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'
import { messageOf } from '../../base/errors.ts'
import type { Family } from '../../base/host-needs.ts'
import { NODE_LIMIT_MS } from '../cluster.ts'
import { machineProblem, waitFor, type MachineDeps } from '../machine-deps.ts'
import { TEXT as APT_IS_LOCKED } from '../scripts/apt-is-locked.sh.js'
import { TEXT as INSTALL } from '../scripts/install-package.sh.js'
import { TEXT as PACKAGE_MANAGER } from '../scripts/package-manager.sh.js'
import { TEXT as REPLACE_SETTINGS } from '../scripts/replace-settings.sh.js'
import { TEXT as START_DAEMON } from '../scripts/start-daemon.sh.js'
import type { SshHost } from '../ssh/ssh-host.ts'
import { withArguments } from '../ssh/with-arguments.ts'
import type { HostFacts } from './host-facts.ts'
import type { Packages } from './packages.ts'

const SETTINGS_FILE = '/etc/shoal/daemon.json'

/** A script that reads a package of `bytes` bytes from standard input, and installs it. */
export function installScript(family: Family, bytes: number): string {
  return withArguments(PACKAGE_MANAGER + INSTALL, family, bytes)
}

/** @returns the package's version, and whether the installation changed the host's files */
export async function installPackage(
  host: SshHost,
  { architecture, family = 'apt', shoalVersion }: HostFacts,
  packages: Packages,
  deps: MachineDeps,
): Promise<{ readonly version: string; readonly isChanged: boolean }> {
  const file = await packages.fileFor(architecture, family)
  deps.report(host.hostname, 'package', file)
  if (family === 'apt' && (await host.run(APT_IS_LOCKED)) === 'yes')
    deps.report(host.hostname, 'install', 'waiting for another apt to finish')
  else if (shoalVersion === '') deps.report(host.hostname, 'install', `uploading the package, and running ${family}`)
  const output = await host.run(installScript(family, statSync(file).size), { input: createReadStream(file) })
  const [outcome, version = ''] = output.split(' ')
  return { version, isChanged: outcome === 'installed' }
}

/** Starts the daemon, lets the SSH user reach it with `docker -H ssh://…`, and waits until it responds. */
export async function startDaemon(host: SshHost, deps: MachineDeps): Promise<void> {
  await host.run(withArguments(START_DAEMON, host.login.hasSudo ? host.login.user : ''))
  const what = `the daemon of ${host.hostname} ("journalctl -u shoal" there has its log)`
  await waitFor(what, NODE_LIMIT_MS, deps, async () => {
    await host.run('systemctl -q is-active shoal.service')
    return host.api().get('/version')
  })
}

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
 * @returns whether the file has changed, and the daemon's reason if it refuses the settings
 */
export async function applySettings(
  host: SshHost,
  wanted: DaemonSettings,
): Promise<{ readonly isChanged: boolean; readonly refusal?: string }> {
  if (Object.keys(wanted).length === 0) return { isChanged: false }
  const text = await host.run(`[ ! -e ${SETTINGS_FILE} ] || cat ${SETTINGS_FILE}`)
  let present: DaemonSettings
  try {
    present = JSON.parse(text || '{}') as DaemonSettings
  } catch (error) {
    throw machineProblem(`${host.hostname}: ${SETTINGS_FILE} is not plain JSON (${messageOf(error)}). Edit it by hand`)
  }
  const merged = mergeSettings(present, wanted)
  if (isDeepStrictEqual(merged, present)) return { isChanged: false }
  const input = `${JSON.stringify(merged, undefined, 2)}\n`
  const refusal = await host.run(withArguments(REPLACE_SETTINGS, SETTINGS_FILE), { input })
  return refusal === '' ? { isChanged: true } : { isChanged: false, refusal }
}
