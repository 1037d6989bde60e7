import type { NetworkFault } from '../../../src/api/engine/network-examination.ts'
import type { NetworkKernel } from '../../kernel/network-kernel.ts'
import { HOST_TABLE, HOST_TABLE6 } from '../bridge/firewall-rules.ts'
import type { HostFirewall } from '../bridge/host-firewall.ts'
import type { KernelRules } from './kernel-rules.ts'
import { RESTART_REMEDY } from './overlay-faults.ts'

/** Faults that keep all containers of this host from reaching others. */
export async function hostFaults(
  kernel: Pick<NetworkKernel, 'netns'>,
  firewall: Pick<HostFirewall, 'rules' | 'warnings' | 'forwards'>,
  rules: KernelRules,
): Promise<readonly NetworkFault[]> {
  const text = firewall.rules()
  const changed: string[] = []
  for (const table of [HOST_TABLE, HOST_TABLE6])
    if (text.includes(`table ${table} {`)) {
      const differences = await rules.differences(undefined, table, text)
      changed.push(...differences.map(({ part }) => `${table}, ${part}`))
    }
  return [
    ...(firewall.forwards && kernel.netns.readSysctl(undefined, 'ipv4/ip_forward') === '0'
      ? [
          {
            Code: 'setting-off' as const,
            Problem:
              'this host does not forward packets: containers reach nothing outside, and published ports do not answer',
            Remedy: 'sysctl -w net.ipv4.ip_forward=1; then find what disables it (grep -r ip_forward /etc/sysctl*)',
          },
        ]
      : []),
    ...(changed.length === 0
      ? []
      : [
          {
            Code: 'rules-differ' as const,
            Problem: `another program has changed the rules of the networks (${changed.join('; ')})`,
            Remedy: RESTART_REMEDY,
          },
        ]),
    ...firewall.warnings().map((warning): NetworkFault => ({
      Code: 'firewall-drops',
      Problem: warning.replace(/^WARNING: /, '').replace(/\. .*$/s, ''),
      Remedy: warning.replace(/^.*?\. /s, ''),
    })),
  ]
}
