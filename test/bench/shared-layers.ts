import { AppRegistry } from '../support/app-registry.ts'
import { Lab } from '../support/lab.ts'
import { eventually } from '../support/until.ts'
import { timed, type Row } from './measure.ts'

const MIB = 2 ** 20
const OWN_LAYER_BYTES = 16 * MIB
const LIMIT_MS = 300_000

/** A global service with an image that no host has: what the registry sends, and the time until all tasks run. */
export async function sharedLayers(hosts: number): Promise<readonly Row[]> {
  await using lab = await Lab.up('shoallayersb', 0, { images: false, idleHosts: hosts })
  for (let host = 1; host <= hosts; host++) await lab.start(host, ...AppRegistry.flags(1))
  await lab.form(hosts, 1)
  await using registry = await AppRegistry.start(lab, 1)
  const image = await registry.publish('1', OWN_LAYER_BYTES, { isCompressed: true })
  const ms = await timed(async () => {
    await lab.ok(1, 'service', 'create', '--detach', '--name', 'app', '--mode', 'global', image)
    const running = async (): Promise<number> =>
      (await lab.ok(1, 'service', 'ps', '--format', '{{.CurrentState}}', 'app')).match(/^Running/gm)?.length ?? 0
    await eventually('all tasks run', LIMIT_MS, async () => (await running()) === hosts || undefined, 500)
  })
  const { manifests, blobBytes } = registry.sent()
  const imageBytes = registry.sizeOf('1')
  return [
    { name: 'layers.image', value: imageBytes / MIB, unit: 'MiB' },
    { name: 'layers.registry.sent', value: blobBytes / imageBytes, unit: 'times' },
    { name: 'layers.registry.manifests', value: manifests, unit: 'requests' },
    { name: `layers.${hosts}-hosts.running`, value: ms, unit: 'ms' },
  ]
}
