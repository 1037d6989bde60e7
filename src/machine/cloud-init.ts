import { shellQuote } from '../client/shell-quote.ts'
import { openFirewallScript } from './steps/firewall.ts'
import { portsOf, SWARM_PORT, VXLAN_PORT } from './steps/open-ports.ts'

const FILE = '/var/tmp/shoal.deb'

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
    `curl -fsSL --retry 5 -o ${FILE} ${shellQuote(packageUrl)}`,
    ...(packageSha256 === undefined ? [] : [`echo ${shellQuote(`${packageSha256}  ${FILE}`)} | sha256sum -c -`]),
    `DEBIAN_FRONTEND=noninteractive apt-get -y -o DPkg::Lock::Timeout=900 install ${FILE} haproxy rsync restic`,
    `rm ${FILE}; systemctl disable --now haproxy`,
    ...(subnet === undefined ? [] : openFirewallScript(ports.map(port => ({ from: subnet, port }))).split('\n')),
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
    ...script.map(line => `      ${line}`),
  ].join('\n')
}
