/** Finds the rotations of secrets and configs that have reached a stack's services since its last revision. */
import type { Service, StackRevision } from '../../src/api/generated/objects.ts'
import { versionIn } from '../control/blob-values.ts'
import { blobsOf, contentInUse, isSameRevision, keyOf, specIn, type BlobUse } from '../control/revision-content.ts'
import { isEarlierVersion } from '../store/blob-versions.ts'
import type { StoreView } from '../store/object-store.ts'
import { stackObjects } from '../store/stack-objects.ts'

interface RotatedUse extends BlobUse {
  readonly id: string
  readonly person: string
  /** A later value has replaced it, so a service that changes to it goes back. */
  readonly isOld: boolean
}

function rotatedUses(view: StoreView, service: Service): readonly RotatedUse[] {
  return blobsOf(view, service).flatMap(use => {
    const blob = view.get(use.kind, use.id)
    return blob?.rotatedBy === undefined ? [] : { ...use, person: blob.rotatedBy, isOld: isEarlierVersion(blob) }
  })
}

function describeUse({ kind, name, person, isOld }: RotatedUse): string {
  return isOld ? `old value of ${kind} ${name}` : `${kind} ${name} rotated${person && ` by ${person}`}`
}

/** The rotated values that the service has in place of those that it had in the revision. */
export function rotationsSince(view: StoreView, last: StackRevision, service: Service): readonly RotatedUse[] {
  return rotatedUses(view, service).filter(
    use => last.rotatedVersions[keyOf(use)] !== use.id && versionIn(specIn(last, use.service), use) !== undefined,
  )
}

/** What a new revision records of rotations. @param last absent if they are no news, as in a rollback */
export function rotationNote(
  view: StoreView,
  name: string,
  last: StackRevision | undefined,
): Pick<StackRevision, 'rotatedVersions' | 'rotations' | 'isRotation' | 'person'> {
  const { services } = stackObjects(view, name)
  const uses = services.flatMap(service => rotatedUses(view, service))
  const news = last === undefined ? [] : services.flatMap(service => rotationsSince(view, last, service))
  const note = {
    rotatedVersions: Object.fromEntries(uses.map(use => [keyOf(use), use.id])),
    rotations: [...new Set(news.map(describeUse))],
  }
  if (last === undefined || news.length === 0) return note
  const withoutNews = (content: ReturnType<typeof contentInUse>): ReturnType<typeof contentInUse> => ({
    ...content,
    secrets: content.secrets.filter(blob => !news.some(use => use.name === blob.annotations?.name)),
    configs: content.configs.filter(blob => !news.some(use => use.name === blob.annotations?.name)),
    blobVersions: {},
  })
  if (!isSameRevision(withoutNews(last), withoutNews(contentInUse(view, name)))) return note
  return {
    ...note,
    isRotation: true,
    person: [...new Set(news.flatMap(use => (use.isOld ? [] : use.person)))].join(', '),
  }
}
