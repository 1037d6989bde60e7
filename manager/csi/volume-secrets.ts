import type { ClusterVolume, Secret } from '../../src/api/generated/objects.ts'
import type { StoreView } from '../store/object-store.ts'

/** The newest versions of a volume's secrets, by the plugin's keys. */
export function secretsOf(view: StoreView, { spec }: ClusterVolume): readonly (readonly [key: string, Secret])[] {
  return Object.entries(spec?.secrets ?? {}).flatMap(([key, name]) => {
    const secret = view.findByName('secret', name)
    return secret === undefined ? [] : [[key, secret] as const]
  })
}

/** The volume's secrets as the key-value map that CSI requests take. */
export function secretValuesOf(view: StoreView, volume: ClusterVolume): Readonly<Record<string, string>> {
  return Object.fromEntries(
    secretsOf(view, volume).map(([key, { spec }]) => [key, Buffer.from(spec?.data ?? []).toString('utf8')]),
  )
}
