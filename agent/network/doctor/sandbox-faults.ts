import type { NetworkFault } from '../../../src/api/engine/network-examination.ts'
import type { NetworkKernel } from '../../kernel/network-kernel.ts'
import type { OverlayNetwork } from '../overlay/overlay-network.ts'
import { linkDifferences } from './compare-links.ts'
import type { KernelRules } from './kernel-rules.ts'
import { linkFaults, RESTART_REMEDY, ruleFaults } from './overlay-faults.ts'

/** Differences between a network's sandbox and the state that the daemon wrote. */
export async function sandboxFaults(
  kernel: NetworkKernel,
  network: OverlayNetwork,
  rules: KernelRules,
): Promise<readonly NetworkFault[]> {
  const { sandboxPath, table } = network
  if (!kernel.netns.exists(sandboxPath))
    return [
      {
        Code: 'tunnel-broken',
        Network: table.name,
        Problem: "the network's namespace is gone",
        Remedy: RESTART_REMEDY,
        Explains: ['*'],
      },
    ]
  const state = network.state()
  const off = Object.entries(state.sysctls).filter(([key, value]) => {
    const found = kernel.netns.readSysctl(sandboxPath, key)
    return found !== '' && found !== value
  })
  // The set `reachable` of isolated networks differs on healthy hosts too.
  const changed = (await rules.allDifferences(sandboxPath, state.rules)).filter(({ part }) => part !== 'set reachable')
  return [
    ...off.map(([key, value]): NetworkFault => ({
      Code: 'setting-off',
      Network: table.name,
      Problem:
        `the setting net.${key.replaceAll('/', '.')} of the network is not ${value}: ` +
        'virtual IPs and published ports do not work',
      Remedy: RESTART_REMEDY,
    })),
    ...linkFaults(table, linkDifferences(kernel, sandboxPath, state.links)),
    ...ruleFaults(table, changed),
  ]
}
