import { existsSync, readFileSync } from 'node:fs'
import type { Family } from '../base/host-needs.ts'
import { systemOf, type System } from '../base/host-remedies.ts'

const OS_RELEASE = '/etc/os-release'

/** This host's package manager, for remedies. Checks os-release too, since a host can have both apt-get and dnf. */
export function hostFamily(): Family | undefined {
  const isRedHatFamily = /^ID(?:_LIKE)?=.*\b(?:rhel|fedora)\b/m.test(osRelease())
  if (!isRedHatFamily && existsSync('/usr/bin/apt-get')) return 'apt'
  return existsSync('/usr/bin/dnf') ? 'dnf' : undefined
}

/** This host's distribution, if it needs special advice for installing programs; otherwise undefined. */
export function hostSystem(): System | undefined {
  return systemOf(osRelease())
}

function osRelease(): string {
  return existsSync(OS_RELEASE) ? readFileSync(OS_RELEASE, 'utf8') : ''
}
