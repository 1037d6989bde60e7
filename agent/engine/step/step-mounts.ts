import { chmodSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { KernelMounts } from '../../kernel/kernel.ts'
import { extraHostLines } from '../../network/container-files.ts'
import type { ContainerSandbox } from '../../network/container-networks.ts'
import type { OciMount } from '../runtime/oci-spec.ts'
import type { StepMount, StepRequest } from './step-request.ts'

/** Writes /etc/hosts and /etc/resolv.conf of a step into a folder. They are read-only for it, as with BuildKit. */
export function writeNameFiles(folder: string, request: StepRequest, sandbox: ContainerSandbox): readonly StepMount[] {
  const files = {
    hosts: stepHosts(request.config.Hostname ?? '', request.hostConfig.ExtraHosts ?? [], sandbox.hosts),
    'resolv.conf': sandbox.resolvConf,
  }
  return Object.entries(files).map(([name, text]) => {
    const source = join(folder, name)
    writeFileSync(source, text)
    chmodSync(source, 0o644)
    return { target: `/etc/${name}`, source, readOnly: true }
  })
}

/**
 * Has no address of the step's own, so that nothing of this host gets into an image by it.
 * @param ofContainer what a container would get, where "host-gateway" is resolved
 */
export function stepHosts(hostname: string, extraHosts: readonly string[], ofContainer: string): string {
  const known = ofContainer.split('\n').map(line => line.split('\t'))
  const extra = extraHosts.flatMap(entry => {
    const [name] = entry.split(/[:=]/, 1)
    return extraHostLines(
      entry,
      known.flatMap(([address = '', names]) => (names === name ? [address] : [])),
    )
  })
  return [`127.0.0.1\tlocalhost ${hostname}`, '::1\tlocalhost ip6-localhost ip6-loopback', ...extra, ''].join('\n')
}

/** Of several mounts on one target the last counts. */
export function ociMounts(
  mounts: readonly StepMount[],
  kernel: Pick<KernelMounts, 'restrictions'>,
): readonly OciMount[] {
  const byTarget = new Map(mounts.map(mount => [mount.target, mount]))
  return [...byTarget.values()].map(({ target: destination, source, readOnly, sizeBytes }) => {
    const access = readOnly ? ['ro'] : []
    if (source === undefined) {
      const size = sizeBytes === undefined ? [] : [`size=${sizeBytes}`]
      return { destination, type: 'tmpfs', source: 'tmpfs', options: ['nosuid', ...access, ...size] }
    }
    // crun remounts binds with the given options only (D-343).
    const options = ['bind', 'private', ...new Set([...kernel.restrictions(source), ...access])]
    return { destination, type: 'bind', source, options }
  })
}
