/** The stacks whose backups and restores are checked. The other steps of a story leave their files alone. */
import { make } from '../../../../src/api/codec/codec.ts'
import { STACK_LABEL } from '../../../../src/api/swarm/stack.ts'
import { settingsFor } from '../backups/repository-calls.ts'
import { contentOf, type StackFile } from '../stack-file.ts'
import type { Content } from '../volumes/content.ts'
import { VOLUMES } from '../volumes/feature.ts'
import { dataFolder } from '../volumes/memory-disk.ts'
import { SINGLE_WRITER } from '../volumes/mounts.ts'
import type { World } from '../world.ts'

export const OWN_ADDRESS = '/own'
/** The volume that fails to save in some stories. */
export const INDEX = 'books_index'

export const BOOKS: StackFile = {
  name: 'books',
  services: [
    {
      name: 'db',
      image: 'app:0',
      volumes: [{ name: 'books_data' }, { name: 'books_log' }],
      labels: { [SINGLE_WRITER]: 'true' },
    },
    { name: 'search', image: 'app:0', volumes: [{ name: INDEX }] },
  ],
}

const OWN_SECRET = {
  Name: 'media_backup',
  Labels: { [STACK_LABEL]: 'media' },
  Data: Buffer.from(settingsFor(OWN_ADDRESS)).toString('base64'),
}

/** Its volume has a repository, a schedule and a retention of its own. */
const MEDIA: StackFile = {
  name: 'media',
  services: [
    {
      name: 'files',
      image: 'app:0',
      volumes: [{ name: 'media_files' }],
      labels: {
        'shoal.volume.backup': 'backup',
        'shoal.volume.backup.schedule': '@every 1m',
        'shoal.volume.backup.keep': 'last=1',
      },
      extras: { secret: { stack: { Secrets: [OWN_SECRET] } } },
    },
  ],
}

export const SAVED_STACKS: readonly [StackFile, StackFile] = [BOOKS, MEDIA]

/** The names of a stack's volumes. @param stack empty for all */
export function volumesOf(stack: string): readonly string[] {
  return SAVED_STACKS.filter(({ name }) => stack === '' || name === stack)
    .flatMap(({ services }) => services)
    .flatMap(({ volumes = [] }) => volumes.map(({ name }) => name))
}

export async function deploy(world: World, file: StackFile): Promise<void> {
  await world.control().deployStack(make('ChangeStackRequest', { name: file.name, content: contentOf(file) }))
}

/** What a volume holds on a host, by default on the node of its record. */
export function dataOf(
  world: World,
  name: string,
  host = world.view.volumesNamed(name)[0]?.nodeId,
): Content | undefined {
  return host ? world.observerOf(VOLUMES).nodeOf(host)?.disk.contentIn(dataFolder(name)) : undefined
}

export function isSameData(a: Content | undefined, b: Content | undefined): boolean {
  return a?.lineage === b?.lineage && a?.branch === b?.branch && a?.count === b?.count
}

export function titleOf(content: Content | undefined): string {
  return content?.title ?? 'nothing'
}
