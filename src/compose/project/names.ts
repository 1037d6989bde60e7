import { previewIdOf, withPreviewMark } from '../../api/swarm/labels/preview.ts'
import type { ServiceModel } from '../model-service.ts'
import type { StackModel, VolumeModel } from '../model.ts'
import { sha256Hex } from '../../system/sha256.ts'

const HASH_LENGTH = 8
/** Maximum length of the key of a volume that `up` adds. */
export const VOLUME_NAME_MAX = 48

/** Lower-case words of a text, joined by dashes. */
export function slug(text: string): string {
  return (text.toLowerCase().match(/[a-z0-9]+/g) ?? []).join('-')
}

/** A readable name for a path, which differs from that of other paths, and stays when the content changes. */
export function nameForPath(path: string, lengthMax: number): string {
  const room = lengthMax - HASH_LENGTH - 1
  const all = slug(path)
  const words = all.length <= room ? all : all.slice(all.length - room - 1).replace(/^[^-]*-?/, '')
  return [words, sha256Hex(path.normalize()).slice(0, HASH_LENGTH)].filter(part => part !== '').join('-')
}

/**
 * Defines a volume that `up` adds. In a preview, the volume's name includes the preview's id, so that it is removed
 * with the preview.
 */
export function volumeDefinition({ name }: StackModel, service: ServiceModel | undefined, key: string): VolumeModel {
  const preview = previewIdOf(service?.deploy?.labels)
  return preview === undefined ? {} : { name: withPreviewMark(`${name}_${key}`, preview) }
}
