import { familyOf } from '../../base/ip-address.ts'
import type { Port } from './ports.ts'

export interface Opening {
  /** An address or a subnet. */
  readonly from: string
  readonly port: Port
}

/**
 * A script that opens ports in ufw, firewalld, or the chain `inet filter input` of Debian's /etc/nftables.conf, now and
 * for later boots. Prints which of them it found.
 */
export function openFirewallScript(openings: readonly Opening[]): string {
  const each = (line: (from: string, port: string, protocol: string, family: number) => string): string =>
    openings
      .map(({ from, port }) => {
        const [number = '', protocol = ''] = port.split('/')
        return `  ${line(from, number, protocol, familyOf(from))}`
      })
      .join('\n')
  return [
    `if ufw status 2>/dev/null | grep -q '^Status: active'; then`,
    each((from, port, protocol) => `ufw prepend allow from ${from} to any port ${port} proto ${protocol} >/dev/null`),
    '  echo ufw',
    'elif firewall-cmd -q --state 2>/dev/null; then',
    `  for when in '' --permanent; do firewall-cmd -q $when \\`,
    each(
      (from, port, protocol, family) =>
        `--add-rich-rule='rule family=ipv${family} source address=${from} ` +
        `port port=${port} protocol=${protocol} accept' \\`,
    ),
    '  ; done; echo firewalld',
    'elif nft list chain inet filter input >/dev/null 2>&1; then',
    `  keep() { nft "$1"; ! grep -qs 'chain input' /etc/nftables.conf || grep -qxF "$1" /etc/nftables.conf ||`,
    `    printf '\\n%s\\n' "$1" >>/etc/nftables.conf; }`,
    each(
      (from, port, protocol, family) =>
        `keep 'insert rule inet filter input ${family === 4 ? 'ip' : 'ip6'} saddr ${from} ` +
        `${protocol} dport ${port} accept'`,
    ),
    '  echo nftables',
    'fi',
  ].join('\n')
}
