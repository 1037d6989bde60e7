import { shellQuote } from '../client/shell-quote.ts'
import { openFirewallScript } from './steps/firewall.ts'
import { portsOf, SWARM_PORT, VXLAN_PORT } from './steps/open-ports.ts'
import { withArguments } from './ssh/with-arguments.ts'
import { TEXT as DOWNLOAD_PACKAGE } from './scripts/download-package.sh.js'

export interface CloudInitOptions {
  readonly packageUrl: string
  readonly packageSha256?: string | undefined
  /** Subnet of the nodes, for which the host's firewall is opened. */
  readonly subnet?: string | undefined
  /** Absent: the host waits for `shoal machine add`. */
  readonly join?: { readonly token: string; readonly managers: readonly string[] } | undefined
}

/** A cloud-config file. */
export function cloudInit({ packageUrl, packageSha256, subnet, join }: CloudInitOptions): string {
  const ports = portsOf({ swarmPort: SWARM_PORT, dataPathPort: VXLAN_PORT, isEncrypted: true })
  const joins = join?.managers.map(
    manager => `shoal swarm join --token ${shellQuote(join.token)} ${shellQuote(manager)}`,
  )
  const script = [
    withArguments(DOWNLOAD_PACKAGE, packageUrl, packageSha256 ?? ''),
    ...(subnet === undefined ? [] : [openFirewallScript(ports.map(port => ({ from: subnet, port })))]),
    ...(joins === undefined ? [] : [joins.join(' || ')]),
  ]
  return [
    '#cloud-config',
    'package_update: true',
    'packages: [ca-certificates, curl]',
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
