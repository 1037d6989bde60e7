import { resolve } from 'node:path'
import type { HostConfig } from '../../api/engine/engine-json.ts'
import { decodeText } from '../../base/text/decode-text.ts'
import { splitPair } from '../../base/text/parse-values.ts'
import { text, texts, toggle, type FlagValues } from '../command/flag.ts'
import { badUsage } from '../command/parse.ts'
import { capabilityName } from '../../compose/capability-name.ts'
import { readNamedFile } from '../files.ts'
import { ulimitOf } from './ulimit.ts'
import { nonEmpty, badValue, objectOf } from './values.ts'

export const SECURITY_FLAGS = {
  'cap-add': texts('Add a Linux capability, such as NET_ADMIN, or ALL'),
  'cap-drop': texts('Drop a Linux capability, such as CHOWN, or ALL'),
  cgroupns: text('Cgroup namespace: host or private'),
  'group-add': texts("Additional group of the container's user"),
  ipc: text('IPC mode: none, private, shareable, host or container:NAME'),
  pid: text('PID namespace: host or container:NAME'),
  privileged: toggle('Give the container extended privileges on this host'),
  runtime: text('OCI runtime: crun or runc'),
  'security-opt': texts(
    'Security option: seccomp=FILE|unconfined, no-new-privileges, apparmor=…, systempaths=unconfined',
  ),
  sysctl: texts('Kernel parameter of the container: KEY=VALUE', { value: 'map' }),
  ulimit: texts('Ulimit: NAME=SOFT[:HARD], such as nofile=1024:2048', { value: 'ulimit' }),
  userns: text('User namespace: host'),
  uts: text('UTS namespace: host'),
}

export function securityOf(flags: FlagValues<typeof SECURITY_FLAGS>, folder: string): HostConfig {
  for (const [name, modes] of [
    ['cgroupns', /^(host|private)?$/],
    ['pid', /^(host|container:.+)?$/],
    ['userns', /^(host)?$/],
    ['uts', /^(host)?$/],
  ] as const)
    if (!modes.test(flags[name] ?? '')) throw badValue(name, flags[name] ?? '', 'unknown mode')
  // The API has no option for this: the client sends empty lists of masked and read-only paths.
  const unmasksSystemPaths = flags['security-opt'].includes('systempaths=unconfined')
  const options = flags['security-opt'].filter(option => option !== 'systempaths=unconfined')
  return {
    CapAdd: capabilitiesOf(flags['cap-add']),
    CapDrop: capabilitiesOf(flags['cap-drop']),
    ...(flags.cgroupns === undefined ? {} : { CgroupnsMode: flags.cgroupns as 'host' }),
    GroupAdd: nonEmpty(flags['group-add']) ?? null,
    IpcMode: flags.ipc ?? '',
    PidMode: flags.pid ?? '',
    Privileged: flags.privileged,
    ...(flags.runtime === undefined ? {} : { Runtime: flags.runtime }),
    SecurityOpt: nonEmpty(options.map(option => securityOption(option, folder))) ?? null,
    Sysctls: objectOf(flags.sysctl),
    Ulimits: flags.ulimit.map(ulimitOf),
    UsernsMode: flags.userns ?? '',
    UTSMode: flags.uts ?? '',
    ...(unmasksSystemPaths ? { MaskedPaths: [], ReadonlyPaths: [] } : {}),
  }
}

function capabilitiesOf(names: readonly string[]): readonly string[] {
  return [...new Set(names.map(capabilityName))].sort()
}

/** Replaces the file name of a seccomp profile with its content: the daemon may be on another host. */
function securityOption(option: string, folder: string): string {
  const [key, value] = splitPair(option)
  if (value === undefined && !option.includes(':') && option !== 'no-new-privileges')
    throw badValue('security-opt', option, 'it is KEY=VALUE or no-new-privileges')
  if (key !== 'seccomp' || value === undefined || value === 'unconfined' || value === 'builtin') return option
  const profile = decodeText(readNamedFile(resolve(folder, value)))
  if (typeof profile !== 'string') throw badUsage(`${value}:${profile.line}:${profile.column}: ${profile.message}`)
  try {
    return `seccomp=${JSON.stringify(JSON.parse(profile))}`
  } catch (cause) {
    throw badUsage(`the seccomp profile ${value} is not JSON: ${String(cause)}`)
  }
}
