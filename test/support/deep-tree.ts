import { closeSync, mkdirSync, openSync, writeFileSync } from 'node:fs'

export interface DeepTree {
  readonly levels: number
  readonly name: string
}

/** Both exceed the longest path: one with few entries, one with many levels. */
export const DEEP_TREES: readonly DeepTree[] = [
  { levels: 20, name: 'd'.repeat(250) },
  { levels: 2500, name: 'd' },
]

/** Makes nested folders in a folder, and a file in the last one. */
export function makeDeepTree(folder: string, { levels, name }: DeepTree): void {
  let fd = openSync(folder, 'r')
  for (let level = 0; level < levels; level++) {
    const [above, path] = [fd, `/proc/self/fd/${fd}/${name}`]
    mkdirSync(path)
    fd = openSync(path, 'r')
    closeSync(above)
  }
  writeFileSync(`/proc/self/fd/${fd}/file`, 'data')
  closeSync(fd)
}
