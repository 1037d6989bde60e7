import { humanSize } from '../base/human-size.ts'
import type { Query } from '../client/api-client.ts'
import { confirm } from './ask.ts'
import { print, type CliContext } from './cli-context.ts'

/** For each kind of object: the API route, the response field with the removed names, and the heading to print. */
const KINDS = {
  containers: ['/containers/prune', 'ContainersDeleted', 'Deleted Containers:'],
  networks: ['/networks/prune', 'NetworksDeleted', 'Deleted Networks:'],
  volumes: ['/volumes/prune', 'VolumesDeleted', 'Deleted Volumes:'],
  images: ['/images/prune', 'ImagesDeleted', 'Deleted Images:'],
  builds: ['/build/prune', 'CachesDeleted', 'Deleted build cache objects:'],
} as const
export type PruneKind = keyof typeof KINDS

type Removed = string | { readonly Untagged?: string; readonly Deleted?: string }

/** Asks for confirmation, unless --force is set. @param warning describes what will be removed */
export async function confirmPrune(context: CliContext, isForced: boolean, warning: string): Promise<boolean> {
  if (isForced) return true
  const isWanted = await confirm(context, `WARNING! ${warning}\nAre you sure you want to continue?`)
  if (!isWanted) context.stderr.write('Nothing was removed.\n')
  return isWanted
}

/** Prunes objects of a kind and prints their names. @returns the reclaimed bytes */
export async function prune(context: CliContext, kind: PruneKind, query: Query): Promise<number> {
  const [path, field, heading] = KINDS[kind]
  const answer = (await context.api().post(path, undefined, query)) as Readonly<Record<string, unknown>>
  const removed = (answer[field] ?? []) as readonly Removed[]
  if (removed.length > 0) print(context, `${heading}\n${removed.map(lineOf).join('\n')}\n`)
  const kept = (answer['VolumesKept'] ?? []) as readonly string[]
  if (kept.length > 0)
    print(context, `Kept, since services may need them (volume rm removes them):\n${kept.join('\n')}\n`)
  return Number(answer['SpaceReclaimed'] ?? 0)
}

export function printReclaimed(context: CliContext, bytes: number): void {
  print(context, `Total reclaimed space: ${humanSize(bytes, 4)}`)
}

function lineOf(removed: Removed): string {
  if (typeof removed === 'string') return removed
  return removed.Deleted === undefined ? `untagged: ${removed.Untagged ?? ''}` : `deleted: ${removed.Deleted}`
}
