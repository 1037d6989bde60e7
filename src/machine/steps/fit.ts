import { TOO_OLD } from '../../base/host-remedies.ts'
import type { SshHost } from '../ssh/ssh-host.ts'
import type { HostFacts } from './host-facts.ts'

/** Disk space for the installation: the package file, its unpacked files, and its dependencies. */
export const INSTALL_MIB = 500

export interface InspectedHost {
  readonly name: string
  /** The login as it was typed. */
  readonly ssh: string
  readonly facts: HostFacts
}

/** Why Shoal cannot be set up on a host, each with its remedy. */
export function fitProblems({ name, facts }: InspectedHost): readonly string[] {
  const { family, freeMib, shoalVersion } = facts
  const isInstalled = shoalVersion !== ''
  const problems = [...facts.problems]
  if (!isInstalled && freeMib < INSTALL_MIB)
    problems.push(
      `its disk is full: ${freeMib} MiB are free, and the installation needs ${INSTALL_MIB}. ` +
        `Make room in /usr and /var (df -h; ${family === 'dnf' ? 'dnf clean all' : 'apt-get clean'})`,
    )
  return problems.map(problem => `${name}: ${problem}`)
}

/** Why a host needs `--beside-docker`. */
export function dockerProblems({ name, facts: { shoalVersion, dockerContainers } }: InspectedHost): readonly string[] {
  if (shoalVersion !== '' || dockerContainers === 0) return []
  return [
    `${name}: its dockerd has ${dockerContainers} container(s). Add --beside-docker to run both engines, or move a ` +
      'Docker Swarm over with "shoal swarm adopt"',
  ]
}

/** The daemon's warnings about outdated programs on the host. They do not prevent the setup. */
export async function outdatedProgramWarnings(host: SshHost): Promise<readonly string[]> {
  const { Warnings } = await host.api().get('/info')
  return (Warnings ?? []).filter(text => text.includes(TOO_OLD)).map(text => text.replace(/^WARNING: /, ''))
}

/** Names must be unique: they name nodes and contexts. */
export function nameProblems(hosts: readonly InspectedHost[]): readonly string[] {
  return hosts.flatMap(({ name, ssh, facts }, at) => {
    const first = hosts.slice(0, at).find(other => other.name === name)
    if (first === undefined) return []
    if (first.facts.bootId === facts.bootId) return [`${ssh} and ${first.ssh} are the same host. Name it once`]
    return [nameConflictMessage(ssh, name, first.ssh)]
  })
}

export function nameConflictMessage(ssh: string, name: string, other: string): string {
  return `${ssh}: its host name "${name}" is also that of ${other}. Rename it there: sudo hostnamectl set-hostname NAME`
}
