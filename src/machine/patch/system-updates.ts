import { someNames } from '../../api/swarm/trouble/new-trouble.ts'
import type { SshHost } from '../ssh/ssh-host.ts'
import { withArguments } from '../ssh/with-arguments.ts'
import { TEXT as PACKAGE_MANAGER } from '../scripts/package-manager.sh.js'
import { TEXT as SYSTEM_UPDATES } from '../scripts/system-updates.sh.js'

/**
 * Packages whose update takes effect only after a reboot. Debian's reboot-required file is not enough, because only
 * optional packages write it.
 */
const REBOOT_PACKAGES = new RegExp(
  '^(?:linux-image-.*|kernel[\\d.]*(?:-(?:rt|uek|64k))?(?:-core)?|linux-firmware|.*-microcode|microcode_ctl|' +
    'libc6|glibc|libssl\\d.*|openssl-libs|systemd|dbus(?:-daemon|-broker)?)$',
)

export interface SystemUpdates {
  /** Packages to install. */
  readonly packages: readonly string[]
  /** Why the host needs a reboot once `packages` are installed; undefined if it needs none. */
  readonly rebootReason: string | undefined
}

/** Refreshes the host's package lists, and changes nothing else. */
export async function listUpdates(host: SshHost): Promise<SystemUpdates> {
  return readUpdates(await host.run(withArguments(PACKAGE_MANAGER + SYSTEM_UPDATES, 'list')))
}

/** @returns why the host needs a reboot now */
export async function installUpdates(host: SshHost): Promise<string | undefined> {
  return readUpdates(await host.run(withArguments(PACKAGE_MANAGER + SYSTEM_UPDATES, 'install'))).rebootReason
}

/**
 * Parses the script's output: `update=` names a pending update, `changed=` a package installed since the boot, and
 * `flag=` the reboot-required file.
 */
export function readUpdates(output: string): SystemUpdates {
  const valuesOf = (key: string): readonly string[] =>
    output
      .split('\n')
      .flatMap(line => (line.startsWith(`${key}=`) ? line.slice(key.length + 1).replace(/:.*/, '') : []))
  const packages = [...new Set(valuesOf('update'))]
  const reasons = [
    ...[...packages, ...valuesOf('changed')].filter(name => REBOOT_PACKAGES.test(name)),
    ...valuesOf('flag'),
  ]
  return { packages, rebootReason: reasons.length === 0 ? undefined : someNames(reasons) }
}
