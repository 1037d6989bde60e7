/** Installation advice for a host that lacks a requirement from host-needs.ts. */
import { EXTRA_MODULES, installCommand, isAtLeast, PROGRAMS, type Family, type ProgramName } from './host-needs.ts'

/** A phrase that occurs in every message about an outdated program. */
export const TOO_OLD = 'is too old for'

/** Supported distributions whose default repositories lack a required program, or have too old a version. */
export type System = 'ubuntu-22.04' | 'rhel' | 'rhel-rebuild' | 'amazon-linux'

const EPEL_RPM = 'https://dl.fedoraproject.org/pub/epel/epel-release-latest-$(rpm -E %rhel).noarch.rpm'
const HAPROXY_OF_RHEL = 'run "dnf install --best haproxy" with the repositories of release 9.7 or later'
/** Each remedy works for both a missing and an outdated program. Keep in sync with docs/reference/systems.md. */
const REMEDIES: Readonly<Record<System, Partial<Record<ProgramName, string>>>> = {
  'ubuntu-22.04': {
    // The last branch that Debian's maintainers of HAProxy build for this release.
    haproxy: 'run "add-apt-repository ppa:vbernat/haproxy-3.0 && apt-get install haproxy"',
    restic: 'run "apt-get install restic && restic self-update --output /usr/local/bin/restic"',
  },
  rhel: { haproxy: HAPROXY_OF_RHEL, restic: `run "dnf install ${EPEL_RPM} && dnf install --best restic"` },
  'rhel-rebuild': { haproxy: HAPROXY_OF_RHEL, restic: 'run "dnf install epel-release && dnf install --best restic"' },
  'amazon-linux': {
    restic: 'install the program from https://github.com/restic/restic/releases/latest as /usr/local/bin/restic',
  },
}

/** These contain public addresses, which redaction must keep. */
export const SYSTEM_REMEDIES: readonly string[] = Object.values(REMEDIES).flatMap(each => Object.values(each))

/** @param osRelease the text of /etc/os-release */
export function systemOf(osRelease: string): System | undefined {
  const words = (key: string): readonly string[] =>
    new RegExp(`^${key}=["']?([^"'\\n]*)`, 'm').exec(osRelease)?.[1]?.split(' ') ?? []
  // UBUNTU_CODENAME is also set in distributions derived from Ubuntu.
  if (words('UBUNTU_CODENAME').includes('jammy')) return 'ubuntu-22.04'
  if (words('ID').includes('amzn')) return 'amazon-linux'
  if (words('ID').includes('rhel')) return 'rhel'
  return words('ID_LIKE').includes('rhel') ? 'rhel-rebuild' : undefined
}

/** @param family the host's package manager; undefined if it is neither apt nor dnf */
export function installRemedy(name: ProgramName, family: Family | undefined, system?: System): string {
  const systemRemedy = system && REMEDIES[system][name]
  if (systemRemedy !== undefined) return systemRemedy
  if (family === undefined) return `install ${name}`
  const packageName = PROGRAMS[name][family]
  return packageName === undefined ? `put ${name} into /usr/local/bin` : `run "${installCommand(family, packageName)}"`
}

/**
 * A message with the remedy if the version is too old; otherwise undefined.
 * @param version empty if the program prints none, like crun on Ubuntu 22.04
 */
export function tooOld(
  name: ProgramName,
  version: string,
  family: Family | undefined,
  system?: System,
): string | undefined {
  const { least, purpose } = PROGRAMS[name]
  if (least === undefined || isAtLeast(version, least)) return undefined
  const systemRemedy = system && REMEDIES[system][name]
  const remedy = systemRemedy === undefined ? upgradeRemedy(name, family) : `To get it, ${systemRemedy}`
  return `${name} ${version || 'without a version'} ${TOO_OLD} ${purpose}: ${least} or later is needed. ${remedy}`
}

function upgradeRemedy(name: ProgramName, family: Family | undefined): string {
  const packageName = family === undefined ? undefined : PROGRAMS[name][family]
  const command = `${family === 'apt' ? 'apt-get install' : 'dnf upgrade'} ${packageName}`
  const otherwise = name === 'libnftables' ? 'upgrade the system' : 'put a newer one into /usr/local/bin'
  return `Upgrade it${packageName === undefined ? '' : ` (${command})`}; if the system has none, ${otherwise}`
}

/** Advice for a host on which a required kernel module is not installed. */
export function modulesRemedy(family: Family | undefined, kernelRelease: string): string {
  if (family === undefined || (family === 'apt' && isAtLeast(kernelRelease, '7.0')))
    return "boot the distribution's standard kernel"
  const command = `run "${installCommand(family, EXTRA_MODULES[family] + kernelRelease)}"`
  return family === 'dnf' ? command : `boot the distribution's standard kernel, or on Ubuntu ${command}`
}
