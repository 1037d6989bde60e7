import { ARCHITECTURES, EXTRA_MODULES, LEAST_GLIBC, LEAST_KERNEL, MODULES, PROGRAMS } from '../../base/host-needs.ts'
import { TEXT as CHECK_HOST } from '../scripts/check-host.sh.js'
import { withArguments } from '../ssh/with-arguments.ts'

/**
 * A read-only POSIX script that checks a host against Shoal's requirements. It prints `system=`, `family=` and
 * `architecture=`, a `problem=` for each reason to refuse the host, and a `note=` for each limitation.
 */
export function checkHostScript(): string {
  const minVersions = [LEAST_KERNEL, LEAST_GLIBC, PROGRAMS.libnftables.least ?? '']
  const packages = [EXTRA_MODULES.apt, EXTRA_MODULES.dnf]
  return withArguments(CHECK_HOST, ...minVersions, ARCHITECTURES.join(' '), ...packages, ...Object.keys(MODULES))
}
