import { ARCHITECTURES } from '../base/host-needs.ts'
import { shellQuote } from '../client/shell-quote.ts'
import { packageName, type Release } from './release/release.ts'
import { firewallPorts, openFirewallScript, SWARM_PORT, VXLAN_PORT } from './steps/open-ports.ts'
import { withArguments } from './ssh/with-arguments.ts'
import { TEXT as DOWNLOAD_PACKAGE } from './scripts/download-package.sh.js'
import { TEXT as PACKAGE_MANAGER } from './scripts/package-manager.sh.js'

export interface PackageDownload {
  /** The package manager and architecture that the package is for, such as `apt-amd64`; or `any`. */
  readonly kind: string
  readonly url: string
  readonly sha256?: string | undefined
}

export interface CloudInitOptions {
  readonly downloads: readonly PackageDownload[]
  /** Subnet of the nodes, for which the host's firewall is opened. */
  readonly subnet?: string | undefined
  /** Absent: the host waits for `shoal machine add`. */
  readonly join?: { readonly token: string; readonly managers: readonly string[] } | undefined
}

/** All packages of a release, since the host's system is not known yet. @throws ShoalError `machine-problems` */
export async function downloadsOf(release: Release): Promise<readonly PackageDownload[]> {
  const checksums = await release.checksums()
  return (['apt', 'dnf'] as const).flatMap(family =>
    ARCHITECTURES.flatMap(architecture => {
      const name = packageName(family, architecture)
      const sha256 = checksums.get(name)
      return sha256 === undefined ? [] : { kind: `${family}-${architecture}`, url: release.urlOf(name), sha256 }
    }),
  )
}

export function cloudInit({ downloads, subnet, join }: CloudInitOptions): string {
  const ports = firewallPorts({ swarmPort: SWARM_PORT, dataPathPort: VXLAN_PORT })
  const joins = join?.managers.map(
    manager => `shoal swarm join --token ${shellQuote(join.token)} ${shellQuote(manager)}`,
  )
  const words = downloads.flatMap(({ kind, url, sha256 = '' }) => [kind, url, sha256])
  const script = [
    withArguments(PACKAGE_MANAGER + DOWNLOAD_PACKAGE, ...words),
    ...(subnet === undefined ? [] : [openFirewallScript(ports.map(port => ({ from: subnet, port })))]),
    ...(joins === undefined ? [] : [joins.join(' || ')]),
  ]
  return [
    '#cloud-config',
    'package_update: true',
    'runcmd:',
    '  - - sh',
    '    - -ec',
    '    - |',
    ...script
      .flatMap(part => part.split('\n'))
      .filter(line => line !== '')
      .map(line => `      ${line}`),
  ].join('\n')
}
