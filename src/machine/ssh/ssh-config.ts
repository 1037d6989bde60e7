import { homedir } from 'node:os'
import type { MachineDeps } from '../machine-deps.ts'
import { runTool } from './run-tool.ts'
import { loginArguments, type SshTarget } from './ssh-target.ts'

const SSH_PORT = 22

/** The values of a lower-case key in the user's SSH configuration for a target, with `~` expanded. */
export async function sshSettings(key: string, target: SshTarget, deps: MachineDeps): Promise<readonly string[]> {
  const { stdout } = await runTool(['ssh', '-G', ...loginArguments(target)], deps)
  return valuesOf(key, stdout).map(value => value.replace(/^~(?=[\\/])/, homedir))
}

/**
 * Parses a key's values from `ssh -G`. Splits only where a path starts, because paths are unquoted and may have spaces.
 */
export function valuesOf(key: string, settings: string): readonly string[] {
  return settings
    .split(/\r?\n/)
    .flatMap(line => (line.startsWith(`${key} `) ? line.slice(key.length + 1).split(/ (?=[~/\\]|[a-z]:[\\/])/i) : []))
}

/** Resolves the aliases of this user's SSH configuration, so that the target also works for other users. */
export async function resolveTarget(target: SshTarget, deps: MachineDeps): Promise<SshTarget> {
  const [host = target.host, user = target.user, port] = await Promise.all(
    ['hostname', 'user', 'port'].map(async key => (await sshSettings(key, target, deps))[0]),
  )
  return {
    host,
    ...(user !== undefined && { user }),
    ...(Number(port ?? SSH_PORT) !== SSH_PORT && { port: Number(port) }),
  }
}

/** Removes a host from known_hosts: providers give old addresses to new machines. @returns whether it was there */
export async function forgetHostKey(target: SshTarget, deps: MachineDeps): Promise<boolean> {
  let wasKnown = false
  for (const file of await sshSettings('userknownhostsfile', target, deps)) {
    if ((await runTool(['ssh-keygen', '-F', target.host, '-f', file], deps)).status !== 0) continue
    await runTool(['ssh-keygen', '-R', target.host, '-f', file], deps)
    wasKnown = true
  }
  return wasKnown
}
